package access_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testing/teststack"
)

func TestTopicPermissionsEditThePolicy(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		arn := s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...).Text("TopicArn")
		grant := func(label string, more ...string) []string {
			return append([]string{"TopicArn", arn, "Label", label, "AWSAccountId.member.1", "111111111111", "ActionName.member.1", "Publish"}, more...)
		}
		policy := func() string {
			values := s.CallSNS("GetTopicAttributes", "TopicArn", arn).Texts["value"]
			return values[slices.IndexFunc(values, func(v string) bool { return strings.Contains(v, `"Statement"`) })]
		}
		const statement = `{"Sid":"one","Effect":"Allow","Principal":{"AWS":"arn:aws:iam::111111111111:root"},"Action":["SNS:Publish","SNS:Subscribe"],"Resource":"` + teststack.TopicARNPrefix + `t"}`
		s.CallSNS("AddPermission", grant("one", "ActionName.member.2", "Subscribe")...)
		if got := policy(); !strings.Contains(got, "}}},"+statement+"]") {
			t.Errorf("the statement does not follow the default one: %s", got)
		}

		const invalid = "400 InvalidParameter Invalid parameter: "
		for want, params := range map[string][]string{
			invalid + "Statement already exists":                      grant("one"),
			invalid + "Label":                                         grant(""),
			invalid + "Policy statement action out of service scope!": grant("two", "ActionName.member.1", "ListTopics"),
			invalid + "AWSAccountId Reason: 1 is not":                 grant("two", "AWSAccountId.member.1", "1"),
			invalid + "AWSAccountId Reason: no value":                 {"TopicArn", arn, "Label", "two"},
			invalid + "Policy: the value is longer":                   grant(strings.Repeat("a", 30<<10)),
			"404 NotFound":                                            grant("two", "TopicArn", teststack.TopicARNPrefix+"missing"),
		} {
			s.WantSNS(s.SNSRequest("AddPermission", params...), want)
		}
		for range 2 {
			s.CallSNS("RemovePermission", "TopicArn", arn, "Label", "one")
		}
		if got := policy(); strings.Contains(got, `"one"`) || !strings.Contains(got, "__default_statement_ID") {
			t.Errorf("after RemovePermission: %s", got)
		}

		s.CallSNS("SetTopicAttributes", "TopicArn", arn, "AttributeName", "Policy", "AttributeValue", `{"Id":"own","Statement":{"Sid":"single"}}`)
		s.CallSNS("AddPermission", grant("one", "ActionName.member.2", "Subscribe")...)
		if got, want := policy(), `{"Id":"own","Statement":[{"Sid":"single"},`+statement+`]}`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		for i := range 98 {
			s.CallSNS("AddPermission", grant(fmt.Sprint(i))...)
		}
		s.WantSNS(s.SNSRequest("AddPermission", grant("last")...), invalid+"Policy: a policy can have at most 100")
	})
}
