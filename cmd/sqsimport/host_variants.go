package main

import (
	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sts"
)

// An AWS configuration can prefer the dual-stack or FIPS variants of Amazon's hosts. The SDK then rejects every
// request of a client that has an explicit URL. Such a URL already names its host, so it overrides the preference.

// ignoreSQSHostVariants is for an SQS client, which always has an explicit URL. The SNS client takes no preference
// from the configuration.
func ignoreSQSHostVariants(o *sqs.Options) {
	o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateDisabled
	o.EndpointOptions.UseFIPSEndpoint = aws.FIPSEndpointStateDisabled
}

// ignoreSTSHostVariants is for the STS client with which a profile assumes a role. That client keeps the preference
// unless the configuration gives it an explicit URL.
func ignoreSTSHostVariants(o *sts.Options) {
	if o.BaseEndpoint == nil {
		return
	}

	o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateDisabled
	o.EndpointOptions.UseFIPSEndpoint = aws.FIPSEndpointStateDisabled
}

// adjustSTSClients applies ignoreSTSHostVariants to the clients that the SDK creates for a configuration.
// The SDK also calls the two functions without a client, to validate the options.
func adjustSTSClients(load *awsconfig.LoadOptions) error {
	load.AssumeRoleCredentialOptions = func(o *stscreds.AssumeRoleOptions) {
		if client, ok := o.Client.(*sts.Client); ok {
			o.Client = sts.New(client.Options(), ignoreSTSHostVariants)
		}
	}
	load.WebIdentityRoleCredentialOptions = func(o *stscreds.WebIdentityRoleOptions) {
		if client, ok := o.Client.(*sts.Client); ok {
			o.Client = sts.New(client.Options(), ignoreSTSHostVariants)
		}
	}
	return nil
}
