package simulation_test

const (
	setSubscription = "sns:SetSubscriptionAttributes "
	setQueue        = "SetQueueAttributes "
)

// roundRisk lists calls that are likely to lose, deliver or keep a message wrongly in a state. Each has a round of its own.
type roundRisk struct {
	state  string
	traits traits
	calls  []string
}

// roundRisks returns the rounds that the quick seed of a type of queue always plays.
func roundRisks(fifo bool) []roundRisk {
	if fifo {
		return fifoRisks()
	}
	return standardRisks()
}

func fifoRisks() []roundRisk {
	return []roundRisk{
		{"unread", 0, []string{setQueue + "DeduplicationScope", "sns:Unsubscribe and back", "sns:DeleteTopic and back", "DeleteQueue jobs and back"}},
		{"unread", shared | perGroup, []string{"topicclient writes", "topicclient repeats a send", "PurgeQueue sibling", "DeleteQueue sibling and back"}},
		{"unread", shared | restartAfter, []string{"DeleteQueue jobs and back", "PurgeQueue jobs"}},
		{"unread", earlier | tuned, []string{"DeleteQueue jobs and back"}},
		{"unread", twoGateways | restartAfter, []string{setSubscription + "FilterPolicy"}},
		{"delayed", restartBefore, []string{"messages release in jobs"}},
		{"in flight", restartAfter | crashing, []string{"messages redrive from jobs to parking", "messages delete in jobs", "replay of jobs"}},
		{"split", restartBefore | perGroup, []string{"PurgeQueue jobs", "replay of jobs"}},
		{"split in flight", 0, []string{"GetQueueAttributes"}},
		{"split in flight", restartAfter | crashing | shared, []string{"messages delete in jobs by attribute"}},
		{"one message", 0, []string{"PurgeQueue jobs", "StartMessageMoveTask to the source"}},
		{"one pending", splitting, []string{"sns:Unsubscribe", setSubscription + "FilterPolicy"}},
		{"sharded", twoGateways, []string{"PurgeQueue jobs", "messages delete in jobs by attribute"}},
		{"shared topic", 0, []string{setQueue + "MessageRetentionPeriod of sibling", "CreateQueue on the same topic with short periods"}},
		{"moving", 0, []string{"DeleteQueue dead", setQueue + "RedrivePolicy removed"}},
		{"dead letters", shared | splitting | serialTeardown, []string{"messages redrive from dead to the source", "replay of jobs"}},
		{"dead letters", restartAfter | crashing, []string{"StartMessageMoveTask to the source", "CancelMessageMoveTask"}},
		{"redriven", shared | earlier, []string{"replay of jobs"}},
		{"purged", restartBefore, []string{"replay of jobs"}},
		{"recreated", shared | restartBefore, []string{"replay of jobs"}},
		{"reused IDs", 0, []string{"replay of jobs"}},
		{"old", 0, []string{"messages redrive from jobs to dead"}},
		{"old dead letters", 0, []string{"StartMessageMoveTask to the source"}},
		{"existing backlog", 0, []string{"DeleteQueue jobs and back"}},
		{"throttled", splitting, []string{setSubscription + "RawMessageDelivery", "sns:DeleteTopic"}},
		{"throttled", repeated, []string{setSubscription + "FilterPolicy"}},
		{"long throttled", 0, []string{setQueue + "Policy", "sns:Unsubscribe archive"}},
		{"long throttled", keepsDenied, []string{"DeleteQueue jobs"}},
		{"denied", 0, []string{"TagQueue"}},
		{"denied", keepsDenied, []string{"sns:Unsubscribe"}},
		{"denied backlog", restartAfter, []string{setQueue + "VisibilityTimeout"}},
		{"full store", 0, []string{"GetQueueAttributes"}},
	}
}

func standardRisks() []roundRisk {
	return []roundRisk{
		{"unread", 0, []string{setQueue + "Policy", setQueue + "Policy for a moment"}},
		{"unread", repeated, []string{setSubscription + "FilterPolicy", "DeleteQueue jobs and back"}},
		{"unread", shared, []string{"DeleteQueue both at once and back", "sns:DeleteTopic feed and back"}},
		{"unread", shared | earlier | tuned, []string{"DeleteQueue both at once and back"}},
		{"unread", twoGateways | shared, []string{"DeleteQueue jobs and back"}},
		{"delayed", restartBefore, []string{"PurgeQueue jobs", "DeleteQueue jobs once it counts nothing"}},
		{"in flight", restartAfter | crashing, []string{"PurgeQueue jobs", "DeleteMessageBatch out of order", "messages release in jobs by group"}},
		{"split", restartAfter | shared, []string{setSubscription + "FilterPolicy", "DeleteQueue jobs and back"}},
		{"split in flight", restartAfter | crashing, []string{"DeleteMessageBatch out of order"}},
		{"one message", shared, []string{"DeleteQueue jobs and back", "messages redrive from jobs to parking"}},
		{"one pending", 0, []string{"sns:DeleteTopic", setQueue + "Policy"}},
		{"sharded", restartBefore, []string{"replay of jobs"}},
		{"shared topic", 0, []string{setQueue + "MessageRetentionPeriod and the topic's", "DeleteQueue jobs"}},
		{"moving", restartBefore | crashing, []string{"replay of jobs", "PurgeQueue dead"}},
		{"dead letters", shared | earlier, []string{"StartMessageMoveTask to the source", "PurgeQueue dead"}},
		{"redriven", shared, []string{"replay of sibling"}},
		{"purged", shared | serialTeardown, []string{"CreateQueue on the same topic", "replay of a period"}},
		{"recreated", shared, []string{"DeleteQueue jobs and back"}},
		{"reused IDs", 0, []string{"replay of a group to parking"}},
		{"old", restartAfter, []string{"messages redrive from jobs to dead", setQueue + "MessageRetentionPeriod and back"}},
		{"old dead letters", 0, []string{"StartMessageMoveTask to parking", "messages redrive from dead to the source"}},
		{"existing backlog", 0, []string{setQueue + "YdbTopicRetentionSeconds", "ReceiveMessage", "DeleteQueue jobs once it counts nothing"}},
		{"throttled", 0, []string{setSubscription + "FilterPolicy", "DeleteQueue jobs once it counts nothing"}},
		{"throttled", restartAfter, []string{setSubscription + "FilterPolicy changed and removed"}},
		{"long throttled", 0, []string{"sns:Unsubscribe"}},
		{"long throttled", keepsDenied, []string{setQueue + "Policy"}},
		{"denied", 0, []string{"restart and declare a Policy", "AddPermission"}},
		{"denied backlog", 0, []string{"restart and declare a Policy", setSubscription + "RedrivePolicy"}},
		{"full store", 0, []string{"sns:Unsubscribe"}},
	}
}
