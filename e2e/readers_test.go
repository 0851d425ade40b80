//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// ledgerDrill is a FIFO queue with the reader "ledger" and two gateways. A message's body is its group and its round.
type ledgerDrill struct {
	t        *testing.T
	db       *ydb.Driver
	queue    *Queue
	admins   []string
	commands int
	sent     []string
}

const (
	drillQueue  = "orders.fifo"
	drillGroups = 12
)

// TestOperatorMovesAndDropsAReader uses each command of `sqsgate readers` on a queue that has split twice.
func TestOperatorMovesAndDropsAReader(t *testing.T) {
	t.Parallel()
	if cluster() != "" {
		t.Skip("the test splits a queue by raising its minimum of partitions, which a cluster may only store")
	}
	for name, flags := range map[string][]string{"main": {"--topicd-profile", string(topicd.ProfileMain)}, "no profile": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			moveAndDropReader(t, startLedgerDrill(t, flags))
		})
	}
}

func moveAndDropReader(t *testing.T, l *ledgerDrill) {
	l.sendRound()
	l.split(2)
	second := l.sendRound()
	l.split(4)
	third := l.sendRound()
	held := l.queue.ReceiveOne()

	l.run(true, `ledger +false +36 `, "list")
	l.run(true, `(?s)\n0 +0 +12 +12 .*\n3 +0 [^\n]* 0 [12] `, "show", "ledger")
	l.run(true, `(?s)\| a0\n.*skip orders.fifo ledger --partition 0 --offset 0`, "peek", "ledger")

	skip := []string{"skip", "ledger", "--partition", "0", "--offset", "0"}
	l.run(false, `(?s)\| a0\n.*add --yes`, skip...)
	l.run(true, "skips 1 message, and reads 0 again", append(skip, "--yes")...)
	l.run(false, "already past offset 0", append(skip, "--yes")...)
	l.wantRead(l.sent[1:])

	l.seek(second, "0 messages, and reads? 24 again")
	l.wantRead(l.sent[drillGroups:])
	l.seek("oldest", "0 messages, and reads? 36 again")
	l.seek(third, "24 messages, and reads? 0 again")
	l.wantRead(l.sent[2*drillGroups:])
	l.sendRound()
	l.seek("end", "12 messages, and reads? 0 again")
	l.sendRound()
	l.wantRead(l.sent[4*drillGroups:])

	l.run(false, "not to a reader", "drop", "sqsgate", "--yes")
	l.run(true, "^Dropped the reader ledger.\n$", "drop", "ledger", "--yes")
	l.run(true, "has no readers", "list")

	l.queue.Delete(held)
	worked := []string{*held.Body}
	testcheck.Eventually(t, time.Minute, "the worker has all messages", func() bool {
		batch := l.queue.Receive(10, 1)
		l.queue.Delete(batch...)
		worked = append(worked, bodies(batch)...)
		return len(worked) >= len(l.sent)
	})
	l.wantInOrder("the worker", worked, l.sent)
	l.queue.WantNone(1)

	l.wantRead(l.sent) // The reader adds its consumer again.
	_, err := l.queue.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: l.queue.URL})
	testcheck.Must(t, err)
	l.run(false, "The topic /local/orders.fifo would be dropped too", "drop", "ledger")
	l.run(true, "Dropped the topic /local/orders.fifo", "drop", "ledger", "--yes")
	if _, err := l.db.Topic().Describe(t.Context(), drillQueue); !ydb.IsOperationErrorSchemeError(err) {
		t.Errorf("describing the dropped topic: got %v, want a scheme error", err)
	}
}

func startLedgerDrill(t *testing.T, topicdFlags []string) *ledgerDrill {
	t.Helper()
	f, _ := newEmptyFleet(t, topicdFlags...)
	l := &ledgerDrill{t: t}
	for _, name := range f.names()[:2] {
		f.start(name)
		l.admins = append(l.admins, "http://"+f.proc(name).addr.Admin)
	}
	f.agree(2)

	var err error
	l.db, err = ydb.Open(t.Context(), f.dsn, topicclient.DriverOptions())
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, l.db.Close(context.Background())) })

	l.queue = (&Actions{json: f.at("a")}).Create(t, drillQueue, attributes{"VisibilityTimeout": "600"})
	testcheck.Must(t, l.open().Close(t.Context()))
	return l
}

// sendRound sends a message to each group, and returns a time between them and the earlier messages.
func (l *ledgerDrill) sendRound() string {
	pass(l.t, 10*time.Millisecond)
	began := time.Now().Format(time.RFC3339Nano)
	round := len(l.sent) / drillGroups
	for group := range drillGroups {
		body := fmt.Sprintf("%c%d", 'a'+group, round)
		l.queue.Send(body, inGroup(body[:1], body))
		l.sent = append(l.sent, body)
	}
	return began
}

func (l *ledgerDrill) split(active int) {
	_, err := l.queue.SetQueueAttributes(l.t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl: l.queue.URL, Attributes: attributes{"YdbMinActivePartitions": fmt.Sprint(active)},
	})
	testcheck.Must(l.t, err)
	testcheck.Eventually(l.t, time.Minute, "the split", func() bool { return partitions(l.t.Context(), l.t, l.db, drillQueue) == 2*active-1 })
}

// run runs a command of `sqsgate readers` at the next gateway, and checks its status and its output.
func (l *ledgerDrill) run(succeeds bool, pattern string, args ...string) []byte {
	l.t.Helper()
	l.commands++
	args = slices.Concat([]string{"readers", args[0], drillQueue}, args[1:], []string{"--admin", l.admins[l.commands%2]})
	out, err := exec.CommandContext(l.t.Context(), binary, args...).CombinedOutput()
	if (err == nil) != succeeds || !regexp.MustCompile(pattern).Match(out) {
		l.t.Fatalf("sqsgate %s: %v, want %q in\n%s", strings.Join(args, " "), err, pattern, out)
	}
	return out
}

// seek checks that the preview of a seek, and then the seek itself, print the counts.
func (l *ledgerDrill) seek(to, counts string) {
	l.t.Helper()
	l.run(false, "would skip "+counts, "seek", "ledger", "--to", to)
	l.run(true, "skips "+counts, "seek", "ledger", "--to", to, "--yes")
}

func (l *ledgerDrill) open() *topicclient.Reader {
	l.t.Helper()
	r, err := topicclient.OpenReader(l.t.Context(), topicclient.ReaderOptions{Driver: l.db, Topic: drillQueue, Consumer: "ledger", AddConsumer: true})
	testcheck.Must(l.t, err)
	return r
}

// wantRead runs the reader until it has committed everything, and checks what it got.
func (l *ledgerDrill) wantRead(want []string) {
	l.t.Helper()
	r := l.open()
	ctx, stop := context.WithCancel(l.t.Context())
	defer stop()
	read := make(chan []string, 1)
	go func() {
		var got []string
		for batch, err := range r.Batches(ctx, topicclient.BatchOptions{}) {
			if err != nil && ctx.Err() == nil {
				l.t.Errorf("reading: %v", err)
			}
			for _, m := range batch {
				got = append(got, string(m.Body))
			}
		}
		read <- got
	}()

	l.awaitReader("the reader has caught up", func(r admin.Reader) bool { return r.Connected && r.Uncommitted == 0 })
	l.run(false, fmt.Sprintf(`the reader is connected.*-pid-%d"`, os.Getpid()), "seek", "ledger", "--to", "oldest", "--yes")
	stop()
	l.wantInOrder("the reader", <-read, want)
	testcheck.Must(l.t, r.Close(l.t.Context()))
	l.awaitReader("the reader has disconnected", func(r admin.Reader) bool { return !r.Connected })
}

func (l *ledgerDrill) awaitReader(what string, holds func(admin.Reader) bool) {
	l.t.Helper()
	testcheck.Eventually(l.t, time.Minute, what, func() bool {
		var r admin.Reader
		testcheck.Must(l.t, json.Unmarshal(l.run(true, "", "show", "ledger", "--json"), &r))
		return holds(r)
	})
}

// wantInOrder compares two lists of bodies, whatever the order among their groups.
func (l *ledgerDrill) wantInOrder(who string, got, want []string) {
	l.t.Helper()
	byGroup := func(a, b string) int { return strings.Compare(a[:1], b[:1]) }
	got = slices.SortedStableFunc(slices.Values(got), byGroup)
	want = slices.SortedStableFunc(slices.Values(want), byGroup)
	if !slices.Equal(got, want) {
		l.t.Fatalf("%s got %v, want %v", who, got, want)
	}
}
