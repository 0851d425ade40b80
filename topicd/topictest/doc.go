// Package topictest is a conformance suite that checks a server of the Topic and Coordination APIs against YDB's
// behaviour. Each test is named after the behaviour that it expects. The suite runs against the embedded server,
// with every profile and without one, as part of the unit tests. It runs against a YDB cluster if SQSGATE_TEST_YDB names one
// (grpc://host:port/database):
//
//	SQSGATE_TEST_YDB=grpc://localhost:2136/local go test ./topicd/topictest
//
// The changefeed tests run on a cluster if SQSGATE_TEST_CHANGEFEED is the absolute path of a disposable
// changefeed.
//
// The suite uses only the generated stubs, and asserts statuses but never their texts. Each test creates its own
// topic or node and drops it at the end.
package topictest
