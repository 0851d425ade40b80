//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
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

	b := newBilling(t)
	b.awaitReader()
	stopSending := b.sendSteadily()
	b.awaitStored("the start", 100)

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
	stopSending()
	b.awaitStored("the redrive", 0)
	b.stop()

	if strings.Contains(b.log.String(), "skipping the copy") {
		t.Error("the reader has passed a redriven copy to its handler")
	}
	b.expectNoRepetitions("ledger")
	b.expectOrder("ledger", b.arrivals("ledger"))
	b.expectOrder("charges", without(b.pg.query("SELECT customer || '/' || number FROM charges ORDER BY id"), b.bad))
}

// awaitReader waits until the ledger has added its consumer, which is then older than every event.
func (b *billing) awaitReader() {
	testcheck.EventuallySucceeds(b.t, time.Minute, "the ledger's consumer", func() error {
		_, err := b.topics.Topic().DescribeTopicConsumer(b.t.Context(), billingQueue, "ledger")
		return err
	})
}

// split lowers the threshold to 1% of the write speed, because under this profile only load splits a partition.
func (b *billing) split() {
	testcheck.Must(b.t, b.topics.Topic().Alter(b.t.Context(), billingQueue,
		topicoptions.AlterWithAutoPartitioningWriteSpeedUpUtilizationPercent(1),
		topicoptions.AlterWithAutoPartitioningWriteSpeedStabilizationWindow(2*time.Second),
		topicoptions.AlterWithAutoPartitioningStrategy(topictypes.AutoPartitioningStrategyScaleUp),
		topicoptions.AlterWithMaxActivePartitions(4)))
	testcheck.Eventually(b.t, 2*time.Minute, "a split", func() bool { return partitions(b.t.Context(), b.t, b.topics, billingQueue) > 1 })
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
	b.pg.stop()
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
	b.pg.start()
	return burst
}

// repairAndRedrive follows the page.
func (b *billing) repairAndRedrive() {
	b.pg.query("INSERT INTO products VALUES ('support'); ALTER TABLE charges ALTER cents TYPE bigint; ALTER TABLE ledger ALTER cents TYPE bigint")
	if out := b.sqsgate("messages", "redrive", billingDeadLetters, "--all", "--yes"); !strings.Contains(out, "Moved 9 messages") {
		b.t.Errorf("the redrive has printed %q, want nine moved messages", out)
	}
	b.await("the dead letters", func() []string { return without(b.bad, b.arrivals("charges")) })
}

// stop ends all programs gracefully, once the queue is empty and the ledger has passed the redriven copies.
func (b *billing) stop() {
	testcheck.Must(b.t, b.input.Close())
	<-b.producer.exited
	testcheck.Must(b.t, b.producer.err)

	testcheck.Eventually(b.t, 2*time.Minute, "both sinks have finished", func() bool {
		return b.messagesIn(billingQueue) == "0 0" && allCommitted(b.t, b.topics, billingQueue, "ledger")
	})
	for _, p := range slices.Concat(b.sinks["charges"], b.sinks["ledger"]) {
		testcheck.Must(b.t, p.stopWithin(time.Minute))
	}

	if left := b.messagesIn(billingDeadLetters); left != "0 0" {
		b.t.Errorf("the dead-letter queue has %s visible and in-flight messages, want none", left)
	}
	b.expectEvents("the rejected events", b.rejected(), b.bad)
}

// expectNoWarnings allows only a gateway's notice, when it creates its own topics, that this profile limits their write speed.
func (b *billing) expectNoWarnings() {
	warning := regexp.MustCompile(`.*\b(WARN|ERROR)\b.*`)
	for _, line := range warning.FindAllString(b.log.String()+b.fleet.log.String(), 10) {
		if !strings.Contains(line, "using fallback settings") {
			b.t.Errorf("before the first fault, a program has logged: %s", line)
		}
	}
}

func (b *billing) expectNoRepetitions(sink string) {
	if repeated := b.pg.query("SELECT event FROM arrivals WHERE sink = '" + sink + "' GROUP BY event HAVING count(*) > 1"); len(repeated) > 0 {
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
	if diff := cmp.Diff(byCustomer(b.sent()), byCustomer(stored)); diff != "" {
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
		median := b.pg.number("SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY size)" + rows)
		perSecond := len(backlog) / b.pg.number("SELECT 1 + extract(epoch FROM max(at) - min(at))::int"+rows)

		b.t.Logf("%s has stored %d events of the backlog per second, in batches of %d", sink, perSecond, median)
		if want := min(bulkSize, max(perSecond/5, 10)); median < want {
			b.t.Errorf("want batches of at least %d", want)
		}
	}
}

func (b *billing) expectBadRowsSetAside() {
	b.await("the ledger's bad rows", func() []string { return without(b.bad, b.rejected()) })
	b.expectEvents("the rejected events", b.rejected(), b.bad)

	b.await("the worker's bad rows", func() []string { return without(b.bad, b.deadLetters()) })
	b.expectEvents("the dead letters", b.deadLetters(), b.bad)
}

func (b *billing) expectEvents(what string, got, want []string) {
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		b.t.Errorf("%s are %q, want %q", what, got, want)
	}
}

func (b *billing) rejected() []string {
	return b.pg.query("SELECT customer || '/' || number FROM rejected, jsonb_to_record(convert_from(body, 'UTF8')::jsonb) AS e(customer text, number int)")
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
	out, err := exec.CommandContext(b.t.Context(), binary, append(args, "--admin", b.gateways()[0].addr.Admin)...).CombinedOutput()
	if err != nil {
		b.t.Fatalf("sqsgate %s: %v\n%s", args, err, out)
	}
	return string(out)
}

func (b *billing) queueURL(name string) *string {
	return aws.String(b.balancer + "/000000000000/" + name)
}

// messagesIn returns the numbers of visible and in-flight messages.
func (b *billing) messagesIn(queue string) string {
	out, err := b.fleet.client(b.gateways()[0].addr.SQS, &http.Transport{DisableKeepAlives: true}).GetQueueAttributes(b.t.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: b.queueURL(queue), AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	testcheck.Must(b.t, err)
	return out.Attributes["ApproximateNumberOfMessages"] + " " + out.Attributes["ApproximateNumberOfMessagesNotVisible"]
}
