// Package declare applies the declarations, which are the queues and SNS topics of the configuration file. It creates
// what is missing and sets the declared attributes and tags. It never deletes or purges anything. Package pending keeps
// requests from overtaking this work.
//
// A [Declarer] compares each declaration with the catalog (plan.go), and makes and logs the changes (apply.go).
// MessageRetentionPeriod needs more care, because a wrong value expires messages. It is not shortened while there is a
// backlog (retention.go), and is retried if YDB denies it (denied.go). SNS deliveries wait for a declared policy (pending_policy.go).
//
// [Check], [CheckPolicies], [CheckChange], [Warnings] and [Review] change nothing and need no server, so
// `sqsgate check` uses them too.
//
// DeclareAll works in stages: access policies, queues, redrive policies, SNS topics with their subscriptions, and shorter
// retention periods. The jobs of a stage run concurrently unless they share a YDB topic (jobs.go), and the next stage waits
// for them. No mutex is held during I/O.
package declare
