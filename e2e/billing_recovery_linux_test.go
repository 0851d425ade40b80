//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
)

// These are the steps of TestBilling in which an operator does what the manual and the programs say. Each begins and
// ends with stopped ledgers that have every event once.

// expectConnected checks that the commands show the running ledgers, and refuse to change them.
func (b *billing) expectConnected() {
	for _, name := range billingLedgers {
		testcheck.Eventually(b.t, time.Minute, name+" is connected", func() bool { return b.reader(name).Connected })
	}
	commands := [][]string{{"seek", "--to", "end"}, {"skip", "--partition", "0", "--offset", "0"}, {"drop"}}
	for _, command := range commands {
		args := slices.Concat([]string{"readers", command[0], billingQueue, "ledger", "--yes"}, command[1:])
		out, err := b.trySqsgate(args...)
		if err == nil || !strings.Contains(out, "is connected") {
			b.t.Fatalf("%s on a running reader: got %v and %q, want a refusal", command[0], err, out)
		}
	}
}

func (b *billing) reader(name string) (r admin.Reader) {
	testcheck.Must(b.t, json.Unmarshal([]byte(b.sqsgate("readers", "show", billingQueue, name, "--json")), &r))
	return r
}

// restoreDatabase loses the events that the ledgers have stored since a dump, which was made while they were working.
func (b *billing) restoreDatabase() {
	dump := filepath.Join(b.t.TempDir(), "dump")
	b.startLedgers()
	stopSending := b.sendSteadily()
	b.awaitStored("the time before the dump", 50)
	b.succeed(b.pg.Client("pg_dump", "--format=custom", "--file", dump))
	b.awaitStored("the time after the dump", 100)
	stopSending()
	b.finishLedgers()

	b.succeed(b.pg.Client("pg_restore", "--clean", dump))
	b.sendSome(20)
	remedyPattern := regexp.MustCompile(`after a restore of the database, [^"]*"sqsgate ([^"]*)"`)
	for _, name := range billingLedgers {
		remedy := remedyPattern.FindStringSubmatch(b.refusal(name))
		if remedy == nil {
			b.t.Fatalf("%s names no command for a restored database", name)
		}
		out := b.sqsgate(append(strings.Fields(remedy[1]), "--yes")...)
		if !strings.Contains(out, "leave them") || strings.Contains(out, "Follow") {
			b.t.Fatalf("the seek has printed %q, want the advice to leave the positions", out)
		}
	}
	b.startLedgers()
	b.finishLedgers()
}

// restoreServer loses stored events and a split. The topic then grows past the positions, and splits again.
func (b *billing) restoreServer() {
	backup := filepath.Join(b.t.TempDir(), "backup")
	b.sendSome(20) // They are unread in the backup.
	b.restartServer(func() { testcheck.Must(b.t, os.CopyFS(backup, os.DirFS(b.dataDir))) })

	b.startLedgers()
	before := len(b.sent())
	stopSending := b.sendSteadily()
	b.split()
	b.awaitStored("the time after the backup", 50)
	stopSending()
	b.finishLedgers()
	lost := len(b.sent()) - before

	b.restartServer(func() {
		testcheck.Must(b.t, os.RemoveAll(b.dataDir))
		testcheck.Must(b.t, os.CopyFS(b.dataDir, os.DirFS(backup)))
		b.succeed(exec.CommandContext(b.t.Context(), binary, "store", "mark-restored", b.dataDir))
	})
	stopSending = b.sendSteadily()
	b.split()
	stopSending()
	b.sendSome(2 * lost)
	b.startLedgers()
	b.finishLedgers()
	if !strings.Contains(b.log.String(), "the server was restored") {
		b.t.Error("no ledger has logged the restore")
	}
}

// restartServer changes the data directory while the topic server and the gateways are stopped.
func (b *billing) restartServer(change func()) {
	b.stopGateways()
	testcheck.Must(b.t, b.topicd.stop())
	change()
	b.startServer(b.topicd.addr.Topic)
	b.fleet.start("a")
}

// recreateQueue begins a new topic, whose first partition grows past the position in the old one.
func (b *billing) recreateQueue() {
	end := b.reader("ledger").Partitions[0].EndOffset
	for _, name := range billingLedgers {
		b.sqsgate("readers", "drop", billingQueue, name, "--yes")
	}
	succeed(b.client().DeleteQueue(b.t.Context(), &sqs.DeleteQueueInput{QueueUrl: b.queueURL(billingQueue)}))(b.t)
	testcheck.EventuallySucceeds(b.t, 2*time.Minute, "creating the queue", func() error {
		attributes := map[string]string{"FifoQueue": "true"}
		input := &sqs.CreateQueueInput{QueueName: aws.String(billingQueue), Attributes: attributes}
		_, err := b.client().CreateQueue(b.t.Context(), input)
		return err
	})

	b.sendSome(int(end) + 20)
	b.startLedgers()
	b.finishLedgers()
	if topics := b.pg.Number("SELECT count(DISTINCT topic_id) FROM sqsgate_positions"); topics != 2 {
		b.t.Errorf("the positions belong to %d topics, want 2", topics)
	}
}

// skipEvent lets one ledger pass an event, with the command that peek prints.
func (b *billing) skipEvent() {
	b.sendSome(1) // It is written only once. A ledger would store the repetition of a write that it has never seen.
	b.sendSome(4)
	peeked := b.sqsgate("readers", "peek", billingQueue, "ledger")
	event := regexp.MustCompile(`"customer\\?": \\?"(\w+)\\?", \\?"number\\?": (\d+)`).FindStringSubmatch(peeked)
	_, command, found := strings.Cut(peeked, "run: sqsgate ")
	if event == nil || !found {
		b.t.Fatalf("peek has printed %q, want an event and a command", peeked)
	}
	b.skipped = []string{event[1] + "/" + event[2]}

	for _, advice := range []string{b.sqsgate(append(strings.Fields(command), "--yes")...), b.refusal("ledger")} {
		if !strings.Contains(advice, "call Follow") {
			b.t.Fatalf("got %q, want the advice to call Follow", advice)
		}
	}
	b.succeed(b.command("follow", "ledger"))
	b.startLedgers()
	b.finishLedgers()
}

// rebuildLedger follows the page. The topic has only the events since the queue was recreated.
func (b *billing) rebuildLedger(events int) {
	b.succeed(b.command("drop", "ledger"))
	b.pg.Query("TRUNCATE ledger")
	b.startSink("ledger")
	isRebuilt := func() bool { return b.pg.Number("SELECT count(*) FROM ledger") >= events }
	testcheck.Eventually(b.t, 2*time.Minute, "the ledger is rebuilt", isRebuilt)
	b.stopSink("ledger")
	if got := b.pg.Number("SELECT count(*) FROM ledger"); got != events {
		b.t.Errorf("the rebuilt ledger has %d events, want %d", got, events)
	}
}

// sendSome returns once the topic has a number of further events, half of them twice. It needs no gateway.
func (b *billing) sendSome(count int) {
	r := b.openRelay()
	defer r.close()
	r.write(count / 2)
	r.write(count - count/2)
}

// refusal runs a ledger that must fail at its positions, and returns its output.
func (b *billing) refusal(name string) string {
	var log tail
	p, err := startProcess(name, b.command("ledger", name), &log)
	testcheck.Must(b.t, err)
	defer p.kill()
	select {
	case <-p.exited:
	case <-time.After(time.Minute):
	}
	if !strings.Contains(log.String(), "does not fit the topic") {
		b.t.Fatalf("%s has printed %q, want ErrPosition", name, &log)
	}
	b.awaitDisconnected(name)
	return log.String()
}

func (b *billing) awaitDisconnected(name string) {
	testcheck.Eventually(b.t, time.Minute, name+" is disconnected", func() bool { return !b.reader(name).Connected })
}

func (b *billing) startLedgers() {
	for _, name := range billingLedgers {
		b.startSink(name)
	}
}

// finishLedgers stops the ledgers at the end of the topic, and checks every event.
func (b *billing) finishLedgers() {
	b.t.Helper()
	b.awaitStored("the ledgers", 0)
	for _, name := range billingLedgers {
		hasFinished := func() bool { return b.reader(name).Uncommitted == 0 }
		testcheck.Eventually(b.t, 2*time.Minute, name+" has finished", hasFinished)
		b.stopSink(name)
		b.awaitDisconnected(name)
		b.expectNoRepetitions(name)
		stored := b.pg.Query(fmt.Sprintf("SELECT customer || '/' || number FROM %s ORDER BY id", name))
		b.expectOrder(name, without(stored, b.bad))
		b.expectEvents("the repaired events of "+name, without(b.arrivals(name), b.sent()), b.bad)
	}
}

func (b *billing) succeed(cmd *exec.Cmd) string {
	b.t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
