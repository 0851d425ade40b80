// Package entry names the catalog entries and the consumers of SNS topics and subscriptions.
//
// The catalog stores both like queues, under names that no queue can have:
//
//	sns:topic:<topic>
//	sns:subscription:<topic>:<queue>
//
// Each entry has a consumer of its own, "sqsgate-sns-<UUID>". The UUID of a subscription's consumer
// is the ID in its ARN.
package entry
