package main

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/internal/testing/testcheck"
)

func TestPoliciesGetTheTargetsAccount(t *testing.T) {
	const (
		source = `{"Statement": {"Effect":"Deny","Principal":{"AWS":["111122223333","arn:aws:iam::111122223333:user/shop","444455556666"]},"Action":"sqs:*",` +
			`"Resource":"arn:aws:sqs:eu-west-2:111122223333:111122223333","Condition":{"ArnLike":{"aws:SourceArn":"arn:aws:sns:eu-west-2:111122223333:*"},` +
			`"StringEquals":{"aws:SourceAccount":111122223333}}}}`
		moved = `{"Statement":{"Effect":"Deny","Principal":{"AWS":["000000000000","arn:aws:iam::000000000000:user/shop","444455556666"]},"Action":"sqs:*",` +
			`"Resource":"arn:aws:sqs:us-east-1:000000000000:111122223333","Condition":{"ArnLike":{"aws:SourceArn":"arn:aws:sns:us-east-1:000000000000:*"},` +
			`"StringEquals":{"aws:SourceAccount":"000000000000"}}}}`
	)
	own := strings.Replace(source, ` {"Effect":"Deny"`, `{"Effect":"Allow"`, 1)
	to := newServer(t, "")
	to.create("interrupted", map[string]string{"Policy": source})
	to.create("own", map[string]string{"Policy": own})
	to.create("none", nil)
	want := map[string]string{"111122223333": moved, "interrupted": moved, "own": own, "none": ""}
	plan := new(migrate.Plan)
	plan.SetLocation("eu-west-2", "111122223333")
	for name := range want {
		plan.Add(name, map[string]string{"Policy": source}, nil)
	}

	testcheck.Must(t, to.createQueues(t.Context(), plan, t.Output()))
	for name, policy := range want {
		attributes, err := to.attributes(t.Context(), aws.String(name))
		if err != nil || attributes["Policy"] != policy {
			t.Errorf("the Policy of %s is %s, %v", name, attributes["Policy"], err)
		}
	}
}
