//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// countCheck says how one row of docs/limits.md is checked. It has a subtest, or else the reason for having none.
type countCheck struct {
	row     string // start of "limit: applies to", without backticks
	subtest string
	run     func(r *countRun, values []int) // values are the numbers in the row's default
	reason  string                          // the tests that it names must exist
	deploy  func(testing.TB) *Deployment    // nil = a separate topicd that imitates a cluster
}

func countChecks() []countCheck {
	const budget, topicAPI = "a byte budget: ", "a limit of the Topic API: "
	const file = "the size of a file: TestFilesAboveTheirStatedSizeAreRejected"
	return []countCheck{
		{row: "limits.queues:", subtest: "queues", run: countQueues, deploy: withoutDatabaseQuotas},
		{row: "limits.partitions_per_queue:", subtest: "partitions_per_queue", run: countPartitionsPerQueue},
		{row: "limits.partitions:", subtest: "partitions", run: countPartitions},
		{row: "limits.name_depth:", subtest: "name_depth", run: countNameDepth},
		{row: "limits.delayed_messages:", subtest: "delayed_messages", run: countDelayed},
		{row: "Message size: A message or a batch |", subtest: "message_size", run: countMessageBytes},
		{row: "Messages in flight:", subtest: "messages_in_flight", run: countInFlight},
		{row: "fifo.messages_per_second_per_partition:", subtest: "fifo_rate", run: countFIFORate},
		{row: "Waiting sends:", reason: budget + "TestQueueFull, TestBurstIsThrottledEarly"},
		{row: "limits.deduplication_bytes:", reason: budget + "TestSendsAtTheDeduplicationBudget, TestDefaultBudgetCoversAHundredPartitions"},
		{row: "Active move tasks:", subtest: "move_tasks", run: countMoveTasks},

		{row: "SNS message size:", subtest: "publication_size", run: countPublicationBytes},
		{row: "Message attributes: A message |", subtest: "message_attributes", run: countAttributes},
		{row: "Message attributes: A message with raw", subtest: "raw_message_attributes", run: countRawAttributes},
		{row: "Size of a delivery:", reason: "a size that the gRPC library enforces: TestRecordAboveTheRequestLimitIsRejected"},
		{row: "Subscriptions:", subtest: "subscriptions", run: countSubscriptions, deploy: withoutLimitOnNewIDs},
		{row: "New producer IDs:", subtest: "new_producer_ids", run: countNewProducerIDs},
		{row: "limits.delivery_bytes:", reason: budget + "TestStalledQueuesStayWithinTheDeliveryBudget"},
		{row: "Filter policy:", subtest: "filter_policy", run: countFilterPolicy},
		{row: "Replaced filters and formats", reason: "it needs a stalled delivery: TestChangeIsRefusedWhileTooManySettingsAreInUse"},
		{row: "Past denials", reason: "it needs a stalled delivery: TestBacklogOutlastsManyDenials"},
		{row: "Tags:", subtest: "tags", run: countTags},

		{row: "request_timeout:", reason: "a timeout: TestDeadlinesAreSharedAndKept, TestOutage"},
		{row: "Body size:", subtest: "body_size", run: countBodyBytes},
		{row: "limits.header_bytes:", subtest: "header_bytes", run: countHeaderBytes},
		{row: "receive.max_response_bytes:", reason: budget + "TestResponsesStayWithinTheirLimit"},
		{row: "limits.requests:", reason: "the default limits.connections is lower, and its subtest has a request in progress on each connection"},
		{row: "limits.request_bytes:", reason: budget + "TestChunkedBodiesCountAsTheyAre, TestHostile"},
		{row: "limits.response_bytes:", reason: budget + "TestResponsesAreBounded"},

		{row: "Size of settings:", reason: file},
		{row: "Size of an import:", reason: file},
		{row: "Size of a report:", reason: file},

		{row: "limits.connections:", subtest: "connections", run: countConnections},
		{row: "limits.connections_per_address:", subtest: "connections_per_address", run: countConnectionsPerAddress},
		{row: "Admin connections:", subtest: "admin_connections", run: countAdminConnections},
		{row: "Peer connections:", reason: "the port is closed by default: TestHostilePeers, TestUnauthenticatedConnectionsAreEvicted"},

		{row: "topicd.limits.connections:", reason: topicAPI + "TestHostile, TestConnections"},
		{row: "topicd.limits.connections_per_address:", reason: topicAPI + "TestHostile, TestConnections"},
		{row: "topicd.limits.streams_per_connection:", reason: topicAPI + "TestConnectionsFollowTheStreamLimit"},
		{row: "topicd.limits.sessions:", reason: topicAPI + "TestSessionLimit"},
		{row: "topicd.limits.request_bytes:", reason: budget + "TestUnfinishedRequestsAreBounded"},
		{row: "topicd.limits.paths:", reason: topicAPI + "TestSchemeLimits"},
		{row: "topicd.limits.partitions:", reason: topicAPI + "TestSchemeLimits"},
		{row: "Topic descriptions:", reason: "a byte budget of the Topic API, which a gateway's topics stay far below"},
		{row: "Size of a definition:", reason: topicAPI + "TestTopicLimits"},
		{row: "Name length:", reason: topicAPI + "TestTopicLimits"},
		{row: "Path depth:", reason: topicAPI + "TestTopicLimits"},
		{row: "Headers:", reason: "a size that the gRPC library enforces"},
		{row: "Size of a request, also after decompression:", reason: topicAPI + "TestRequestSizeLimits"},
		{row: "Calls without a valid token:", reason: budget + "TestFloodWithoutATokenClosesItsConnection"},
		{row: "Wrong passwords:", reason: topicAPI + "TestWrongPasswordsAreSlowed"},
	}
}

// TestCounts runs each count of docs/limits.md at its stated value, on a new gateway and topic server with
// default settings. The subtests are large, so they run one at a time.
func TestCounts(t *testing.T) {
	if os.Getenv("SQSGATE_E2E_LIMITS") == "" {
		t.Skip("run `make limits`")
	}
	for _, c := range countChecks() {
		if c.run != nil {
			t.Run(c.subtest, func(t *testing.T) { c.run(startCountRun(t, c.deploy), statedValues(t, c.row)) })
		}
	}
}

// TestEveryLimitIsChecked keeps TestCounts complete.
func TestEveryLimitIsChecked(t *testing.T) {
	t.Parallel()
	unchecked := limitRows(t)
	tests, err := exec.Command("grep", "-rhoE", "--include=*_test.go", `^func Test\w+\(`, "..").Output()
	if err != nil {
		t.Fatalf("listing the tests: %v", err)
	}
	for _, c := range countChecks() {
		row, _ := limitRow(t, c.row)
		delete(unchecked, row)
		if (c.run == nil) == (c.reason == "") {
			t.Errorf("%s needs either a subtest or a reason", c.row)
		}
		for _, name := range regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(c.reason, -1) {
			if !strings.Contains(string(tests), "func "+name+"(") {
				t.Errorf("%s names %s, which does not exist", c.row, name)
			}
		}
	}
	for row := range unchecked {
		t.Errorf("the row %q of docs/limits.md has neither a subtest nor a reason in countChecks", row)
	}
}

// limitRows returns the defaults in docs/limits.md by "limit: applies to |".
func limitRows(t testing.TB) map[string]string {
	t.Helper()
	page, err := os.ReadFile("../docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{}
	for line := range strings.Lines(strings.ReplaceAll(string(page), "`", "")) {
		if cells := strings.Split(strings.TrimPrefix(line, "| "), " | "); len(cells) == 4 && cells[0] != "limit" {
			rows[cells[0]+": "+cells[1]+" |"] = cells[2]
		}
	}
	return rows
}

// limitRow returns the only row that starts with prefix, and its default.
func limitRow(t testing.TB, prefix string) (row, value string) {
	t.Helper()
	found := 0
	for r, v := range limitRows(t) {
		if strings.HasPrefix(r, prefix) {
			row, value, found = r, v, found+1
		}
	}
	if found != 1 {
		t.Fatalf("%d rows of docs/limits.md start with %q, want 1", found, prefix)
	}
	return row, value
}

// statedValues returns the numbers in the default of a row, with sizes in bytes.
func statedValues(t testing.TB, prefix string) (values []int) {
	t.Helper()
	_, text := limitRow(t, prefix)
	units := map[string]float64{"": 1, "KiB": 1 << 10, "MiB": 1 << 20}
	for _, m := range regexp.MustCompile(`(\d+(?:,\d{3})*(?:\.\d+)?) ?([KM]iB)?`).FindAllStringSubmatch(text, -1) {
		n, err := strconv.ParseFloat(strings.ReplaceAll(m[1], ",", ""), 64)
		if err != nil {
			t.Fatal(err)
		}
		values = append(values, int(n*units[m[2]]))
	}
	return values
}
