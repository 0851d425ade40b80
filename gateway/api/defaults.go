package api

// Defaults for the names of queues, consumers and topics.
const (
	DefaultRegion    = "us-east-1"
	DefaultAccount   = "000000000000"
	DefaultConsumer  = "ydb-sqs-consumer" // the consumer that YDB's own SQS uses
	DefaultStateRoot = "sqsgate"          // directory of the gateway's own topics
)
