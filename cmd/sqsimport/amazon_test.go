package main

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// The SDK's rules compute the hosts without a request.
func TestAllHostsOfTheSDKAreRecognized(t *testing.T) {
	regions := []string{"eu-west-1", "us-gov-west-1", "cn-north-1", "eusc-de-east-1", "us-iso-east-1", "us-isob-east-1", "eu-isoe-west-1", "us-isof-east-1"}
	for _, region := range regions {
		for variant := range 4 {
			dualStack, fips := variant&1 != 0, variant&2 != 0
			queues, err := sqs.NewDefaultEndpointResolverV2().ResolveEndpoint(t.Context(), sqs.EndpointParameters{Region: &region, UseDualStack: &dualStack, UseFIPS: &fips})
			testcheck.Must(t, err)
			topics, err := sns.NewDefaultEndpointResolverV2().ResolveEndpoint(t.Context(), sns.EndpointParameters{Region: &region, UseDualStack: &dualStack, UseFIPS: &fips})
			testcheck.Must(t, err)

			if snsURL, got := parseAmazon(queues.URI.String()); got != region || snsURL != topics.URI.String() {
				t.Errorf("%s: got the region %q and SNS at %s, want %s", queues.URI.Host, got, snsURL, topics.URI.Host)
			}
		}
	}
}

func TestSNSAddress(t *testing.T) {
	for address, want := range map[string]string{
		"https://SQS.eu-west-1.amazonaws.com.":                    "https://sns.eu-west-1.amazonaws.com",
		"https://sqs-fips.us-east-2.amazonaws.com:443/":           "https://sns-fips.us-east-2.amazonaws.com:443",
		"https://queue.amazonaws.com":                             "https://sns.us-east-1.amazonaws.com",
		"https://cn-north-1.queue.amazonaws.com.cn":               "https://sns.cn-north-1.amazonaws.com.cn",
		"https://vpce-0a1b-c2d3.sqs.eu-west-1.vpce.amazonaws.com": "https://sns.eu-west-1.amazonaws.com",
		"https://sqs-0a1b.elb.eu-west-1.amazonaws.com":            "https://sqs-0a1b.elb.eu-west-1.amazonaws.com",
		"https://sqs.eu-west-1.amazonaws.com.example.org":         "https://sqs.eu-west-1.amazonaws.com.example.org",
		"http://sqs.us-east-1.localhost.localstack.cloud:4566":    "http://sqs.us-east-1.localhost.localstack.cloud:4566",
		"http://127.0.0.1:9324/context":                           "http://127.0.0.1:9324/context",
	} {
		if got := snsAddress(address); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
