// Package migrate translates the queues and SNS topics of other SQS servers into sqsgate's configuration.
//
// [ReadFile] reads an ElasticMQ or GoAWS file into a [Plan], and [Plan.WriteYAML] prints the plan
// for --config. Whatever is left out or changed is listed in the plan's notes. Running endpoints are
// read by cmd/sqsimport, which keeps the AWS SDK out of the server.
//
// From another sqsgate, [Plan.AddSaved] keeps what was set, so that the file is a backup of its definitions.
package migrate
