// Package topictest is a conformance suite that checks a server of the Topic and Coordination APIs against YDB's
// behaviour. Each test is named after the behaviour that it expects. The suite runs against the embedded server,
// with every profile and without one, as part of the unit tests. It runs against a YDB cluster if SQSGATE_TEST_YDB names one
// (grpc://host:port/database):
//
//	SQSGATE_TEST_YDB=grpc://localhost:2136/local go test ./internal/testing/topictest
//
// The changefeed tests run on a cluster if SQSGATE_TEST_CHANGEFEED is the absolute path of a disposable
// changefeed.
//
// Where versions of YDB differ, a test accepts what a gateway can work with, and logs a line that starts with "saw:".
// A test that the server cannot exercise is skipped with a line that starts with "not tried:". Comments name the
// files of YDB's source on which an expectation rests.
//
// The files retold*.go retell YDB's own tests, each under the name of its source. Those that force a split run only
// against the embedded server, under the profiles of the versions that they hold for.
//
// The suite uses only the generated stubs, and asserts statuses but never their texts. Each test creates its own
// topic or node and drops it at the end.
package topictest
