//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
)

// TestBilling does the whole job of docs/billing.md with the programs of examples/billing, under steady traffic.
func TestBilling(t *testing.T) {
	setting := os.Getenv("SQSGATE_E2E_OUTAGE")
	if setting == "" {
		t.Skip("it needs PostgreSQL; run make billing")
	}
	outage, err := time.ParseDuration(setting)
	testcheck.Must(t, err)

	program := filepath.Join(t.TempDir(), "billing")
	if out, err := exec.CommandContext(t.Context(), "go", "-C", "../examples", "build", "-o", program, "./billing").CombinedOutput(); err != nil {
		t.Fatalf("building the example: %v\n%s", err, out)
	}
	for name, topicFlags := range map[string][]string{"cloud": {"--topicd-profile", "cloud", clockOffset}, "no profile": {clockOffset}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBilling(t, program, topicFlags)
			b.expectInvalidLinesRejected()
			b.expectLateFlagRejected()
			b.surviveFaults(outage)
			b.restoreDatabase()
			b.restoreServer()
			inOldTopic := len(b.sent())
			b.recreateQueue()
			b.skipEvent()
			b.rebuildLedger(len(b.sent()) - inOldTopic)
		})
	}
}

// surviveFaults runs all sinks through the faults that need no operator, and repairs the bad events.
func (b *billing) surviveFaults(outage time.Duration) {
	for _, sink := range billingSinks {
		b.startSink(sink)
	}
	stopSending := b.sendSteadily()
	b.awaitStored("the start", 100)
	b.expectConnected()

	b.split()
	b.awaitStored("the split", 100)
	b.deploy()
	b.expectNoRepetitions("charges")
	b.expectNoWarnings()

	b.sendBad()
	b.killOneOfEach()
	b.awaitStored("the crashes", 100)

	backlog := b.stopDatabaseFor(outage)
	b.sendBad()
	b.await("the backlog", b.unstored(backlog))
	stopSending() // On an overloaded machine, the busiest customer would fall ever further behind.
	b.awaitStored("the outage", 0)
	b.expectFullBatches(backlog)
	b.expectBadRowsSetAside()

	stopSending = b.sendSteadily()
	b.repairAndRedrive()
	b.awaitStored("the redrive", 0)
	b.migrateWrongly()
	b.failOver()
	stopSending()
	b.awaitStored("the failover", 0)
	b.finishCharges()
	b.finishLedgers()
}

// expectLateFlagRejected checks that a flag after the command is not ignored, which would drop the wrong ledger.
func (b *billing) expectLateFlagRejected() {
	drop := b.command("drop", "ledger")
	drop.Args = append(drop.Args, "-ledger", "other")
	out, err := drop.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "flags must precede the command") {
		b.t.Errorf("got %v and %q, want an error for the flag", err, out)
	}
}

// expectInvalidLinesRejected checks that the producer passes blank lines, and stops at an event without a number.
func (b *billing) expectInvalidLinesRejected() {
	for _, line := range []string{`{"customer": "c"}`, `{"customer": "c", "number": null}`, `{"number": 1}`, `{`} {
		producer := b.command("produce", "")
		producer.Stdin = strings.NewReader("\n \n" + line + "\n")
		if out, err := producer.CombinedOutput(); err == nil || !strings.Contains(string(out), "sent 0") || !strings.Contains(string(out), "line 3") {
			b.t.Errorf("producing %s: got %v and %q, want an error for line 3", line, err, out)
		}
	}
}

// split lowers the threshold to 1% of the write speed, because under a profile only load splits a partition.
func (b *billing) split() {
	topics := (&Deployment{last: b.topicd.addr}).YDB(b.t)
	before := len(b.reader("ledger").Partitions) // Each split adds two, and one more active partition.
	testcheck.Must(b.t, topics.Topic().Alter(b.t.Context(), billingQueue,
		topicoptions.AlterWithAutoPartitioningWriteSpeedUpUtilizationPercent(1),
		topicoptions.AlterWithAutoPartitioningWriteSpeedStabilizationWindow(2*time.Second),
		topicoptions.AlterWithAutoPartitioningStrategy(topictypes.AutoPartitioningStrategyScaleUp),
		topicoptions.AlterWithMaxActivePartitions(int64(before/2+2))))
	testcheck.Eventually(b.t, 2*time.Minute, "a split", func() bool { return len(b.reader("ledger").Partitions) > before })
}

// deploy replaces all instances gracefully, one of each sink at a time.
func (b *billing) deploy() {
	for instance := range 2 {
		for _, sink := range billingSinks {
			b.replace(sink, instance, func(p *proc) { testcheck.Must(b.t, p.stopWithin(time.Minute)) })
		}
		b.awaitStored("a deploy", 100)
	}
}

// killOneOfEach kills an instance of each sink, which restarts, and the gateway that owns the queue, which does not.
func (b *billing) killOneOfEach() {
	for _, sink := range billingSinks {
		b.replace(sink, 0, (*proc).kill)
	}

	var queue struct{ Home string }
	testcheck.Must(b.t, b.fleet.api("a", "/api/queues/"+billingQueue, &queue))
	b.fleet.take(queue.Home).kill()
}

// stopDatabaseFor returns the events of a burst in the outage, which has about three of each quiet customer.
func (b *billing) stopDatabaseFor(outage time.Duration) (burst []string) {
	b.pg.Stop()
	testcheck.Eventually(b.t, time.Minute, "the worker logs its wait", func() bool { return strings.Contains(b.log.String(), "cannot work now") })
	end := time.Now().Add(outage)

	pass(b.t, outage/2) // All handlers wait by then, so the burst stays in the queue.
	for i := range 3 * billingCustomers {
		burst = append(burst, b.sendGood(2+i%(billingCustomers-2)))
		if i == billingCustomers {
			b.sendBad()
		}
	}

	pass(b.t, time.Until(end))
	b.pg.Start()
	return burst
}

// repairAndRedrive follows the page.
func (b *billing) repairAndRedrive() {
	b.pg.Query("INSERT INTO products VALUES ('support')")
	for _, table := range billingSinks {
		b.pg.Query("ALTER TABLE " + table + " ALTER cents TYPE bigint")
	}
	if out := b.sqsgate("messages", "redrive", billingDeadLetters, "--all", "--yes"); !strings.Contains(out, "Moved 9 messages") {
		b.t.Errorf("the redrive has printed %q, want nine moved messages", out)
	}
	b.await("the dead letters", func() []string { return without(b.bad, b.arrivals("charges")) })

	for _, name := range billingLedgers {
		if out := b.succeed(b.command("retry", name)); !strings.Contains(out, "stored 9 events; 0 are still bad") {
			b.t.Errorf("the retry of %s has printed %q, want nine stored events", name, out)
		}
	}
}

// migrateWrongly makes the table of a ledger without the option Reject refuse every event for a while.
func (b *billing) migrateWrongly() {
	b.waiting = "audit"
	for instance := range 2 {
		b.replace("audit", instance, func(p *proc) { testcheck.Must(b.t, p.stopWithin(time.Minute)) })
	}

	b.pg.Query("ALTER TABLE audit ADD region text NOT NULL DEFAULT 'eu'; ALTER TABLE audit ALTER region DROP DEFAULT")
	stored := len(b.arrivals("audit"))
	b.awaitLog(`its partition waits.*consumer=audit.*23502.*UPDATE sqsgate_positions`)
	pass(b.t, 3*time.Second)
	if now, rejected := len(b.arrivals("audit")), b.rejected("audit"); now != stored || len(rejected) > 0 {
		b.t.Errorf("during the migration, audit has stored %d events and rejected %q, want none", now-stored, rejected)
	}

	b.pg.Query("ALTER TABLE audit ALTER region SET DEFAULT 'eu'")
	b.awaitStored("the migration", 100)
}

// failOver lets the database's name lead to the former primary server, which is read-only, until all sinks have met it.
func (b *billing) failOver() {
	b.pg = b.pg.FailOver()
	for _, name := range billingLedgers {
		b.awaitLog("consumer=" + name + ".*read-only")
	}
	b.awaitLog("ValidateConnect failed: read only connection")
	b.pgName.redirect(b.pg.Address())
	b.awaitStored("the new primary", 100)
}

func (b *billing) awaitLog(pattern string) {
	b.t.Helper()
	line := regexp.MustCompile(pattern)
	testcheck.Eventually(b.t, 2*time.Minute, "a sink logs "+pattern, func() bool { return line.MatchString(b.log.String()) })
}

// finishCharges stops the worker once the queue is empty, and checks every event.
func (b *billing) finishCharges() {
	testcheck.Eventually(b.t, 2*time.Minute, "the queue is empty", func() bool { return b.messagesIn(billingQueue) == "0 0" })
	b.stopSink("charges")
	if left := b.messagesIn(billingDeadLetters); left != "0 0" {
		b.t.Errorf("the dead-letter queue has %s visible and in-flight messages, want none", left)
	}
	b.expectOrder("charges", without(b.pg.Query("SELECT customer || '/' || number FROM charges ORDER BY id"), b.bad))
}

func (b *billing) expectNoWarnings() {
	for _, line := range regexp.MustCompile(`.*\b(WARN|ERROR)\b.*`).FindAllString(b.log.String()+b.fleet.log.String(), 10) {
		b.t.Errorf("before the first fault, a program has logged: %s", line)
	}
}

func (b *billing) expectNoRepetitions(sink string) {
	if repeated := b.pg.Query("SELECT event FROM arrivals WHERE sink = '" + sink + "' GROUP BY event HAVING count(*) > 1"); len(repeated) > 0 {
		b.t.Errorf("%s has inserted %d events again, such as %s", sink, len(repeated), repeated[0])
	}
}

// expectOrder checks that the stored events are exactly the good ones, and that each customer's are in order.
func (b *billing) expectOrder(sink string, stored []string) {
	byCustomer := func(events []string) map[string][]string {
		numbers := map[string][]string{}
		for _, event := range events {
			customer, number, _ := strings.Cut(event, "/")
			numbers[customer] = append(numbers[customer], number)
		}
		return numbers
	}
	if diff := cmp.Diff(byCustomer(b.owed(sink, b.sent())), byCustomer(stored)); diff != "" {
		b.t.Errorf("the events of each customer in %s (-want +got):\n%s", sink, diff)
	}
}

// expectFullBatches checks the size of the transaction that has stored the median event of the backlog. If the machine is
// so slow that a worker cannot fill a batch within a fraction of BulkWait, the batches may be smaller in proportion.
func (b *billing) expectFullBatches(backlog []string) {
	const bulkSize = 100
	for _, sink := range billingSinks {
		rows := fmt.Sprintf(` FROM (SELECT *, count(*) OVER (PARTITION BY batch) AS size FROM arrivals WHERE sink = '%s') AS sized
			WHERE event = ANY('{%s}')`, sink, strings.Join(backlog, ","))
		median := b.pg.Number("SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY size)" + rows)
		perSecond := len(backlog) / b.pg.Number("SELECT 1 + extract(epoch FROM max(at) - min(at))::int"+rows)

		b.t.Logf("%s has stored %d events of the backlog per second, in batches of %d", sink, perSecond, median)
		if want := min(bulkSize, max(perSecond/5, 10)); median < want {
			b.t.Errorf("want batches of at least %d", want)
		}
	}
}

func (b *billing) expectBadRowsSetAside() {
	for _, name := range billingLedgers {
		b.await("the bad rows of "+name, func() []string { return without(b.bad, b.rejected(name)) })
		b.expectEvents("the rejected events of "+name, b.rejected(name), b.bad)
	}

	b.await("the worker's bad rows", func() []string { return without(b.bad, b.deadLetters()) })
	b.expectEvents("the dead letters", b.deadLetters(), b.bad)
}

func (b *billing) expectEvents(what string, got, want []string) {
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		b.t.Errorf("%s are %q, want %q", what, got, want)
	}
}

func (b *billing) rejected(ledger string) []string {
	return b.pg.Query(`SELECT customer || '/' || number FROM sqsgate_rejects,
		jsonb_to_record(convert_from(body, 'UTF8')::jsonb) AS e(customer text, number int) WHERE consumer = '` + ledger + "'")
}

func (b *billing) deadLetters() (events []string) {
	out := b.sqsgate("peek", billingDeadLetters, "--json", "--limit", "100")
	for _, match := range regexp.MustCompile(`customer\\": \\"(c\d+)\\", \\"number\\": (\d+)`).FindAllStringSubmatch(out, -1) {
		events = append(events, match[1]+"/"+match[2])
	}
	return events
}

// sqsgate runs a command against a gateway's admin port.
func (b *billing) sqsgate(args ...string) string {
	b.t.Helper()
	out, err := b.trySqsgate(args...)
	if err != nil {
		b.t.Fatalf("sqsgate %s: %v\n%s", args, err, out)
	}
	return out
}

func (b *billing) trySqsgate(args ...string) (string, error) {
	out, err := exec.CommandContext(b.t.Context(), binary, append(args, "--admin", b.gateways()[0].addr.Admin)...).CombinedOutput()
	return string(out), err
}

func (b *billing) client() *sqs.Client {
	return b.fleet.client(b.gateways()[0].addr.SQS, &http.Transport{DisableKeepAlives: true})
}

func (b *billing) queueURL(name string) *string {
	return aws.String(b.balancer + "/000000000000/" + name)
}

// messagesIn returns the numbers of visible and in-flight messages.
func (b *billing) messagesIn(queue string) string {
	out, err := b.client().GetQueueAttributes(b.t.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: b.queueURL(queue), AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	testcheck.Must(b.t, err)
	return out.Attributes["ApproximateNumberOfMessages"] + " " + out.Attributes["ApproximateNumberOfMessagesNotVisible"]
}
