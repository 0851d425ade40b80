package mixed_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

const (
	ledgerQueue = "orders.fifo"
	ledgerTopic = "/local/" + ledgerQueue
	// roundSize is the number of messages in a round, which has one for each group.
	roundSize = 16
)

// splitQueue is a FIFO queue with the reader "ledger", and two gateways. Its partition 0 has split into 1 and 2, and 1 into 3
// and 4. Rounds 0 and 1 were sent before the first split, 2 and 3 before the second, and 4 and 5 afterwards.
type splitQueue struct {
	*teststack.Fleet
	t      *testing.T
	a, b   *teststack.FleetMember
	db     *sdk.Driver
	log    *testcheck.Log
	sent   []string    // a body is its group and its round
	rounds []time.Time // when each round began
}

func runSplitQueue(t *testing.T, profile topicd.Profile, test func(t *testing.T, l *splitQueue)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &splitQueue{t: t, log: new(testcheck.Log)}
		l.Fleet = teststack.NewFleet(t, teststack.FleetOptions{Profile: profile, Log: l.log}, "a", "b")
		l.a, l.b = l.All[0], l.All[1]
		l.db = openSDK(t, l.Server)
		defer closeSDK(t, l.db)

		l.a.CreateQueue(ledgerQueue, object{"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "7200"})
		l.add(topicclient.ReaderOptions{Consumer: "ledger"})
		for generation := range int64(3) {
			if generation > 0 {
				testcheck.Must(t, l.Control.Split(ledgerTopic, generation-1))
			}
			l.sendRound()
			l.sendRound()
		}
		test(t, l)
	})
}

// eachSplitQueue runs a test under every profile, and without one. Only that and the two kinds of CommitOffset are quick tests.
func eachSplitQueue(t *testing.T, test func(t *testing.T, l *splitQueue)) {
	t.Helper()
	for _, profile := range append(topicd.Profiles(), testserver.NoProfile) {
		t.Run(string(profile), func(t *testing.T) {
			if profile != topicd.Profile244 && profile != topicd.ProfileNewest && profile != testserver.NoProfile {
				testsize.Slow(t)
			}
			runSplitQueue(t, profile, test)
		})
	}
}

func (l *splitQueue) sendRound() {
	testcheck.Elapse(time.Second)
	round := len(l.rounds)
	l.rounds = append(l.rounds, time.Now())
	testcheck.Elapse(time.Second)
	for group := range roundSize {
		body := fmt.Sprintf("%c%d", 'a'+group, round)
		l.All[group%2].SendGrouped(ledgerQueue, body)
		l.sent = append(l.sent, body)
	}
}

func (l *splitQueue) timeOf(round int) string {
	return url.QueryEscape(l.rounds[round].Format(time.RFC3339Nano))
}

// fromRound returns the bodies of a round and the later ones.
func (l *splitQueue) fromRound(round int) []string { return l.sent[round*roundSize:] }

func (l *splitQueue) open(opts topicclient.ReaderOptions) *topicclient.Reader {
	l.t.Helper()
	opts.Driver = l.db
	opts.Topic = ledgerQueue
	r, err := topicclient.OpenReader(l.t.Context(), opts)
	testcheck.Must(l.t, err)
	return r
}

// add adds a reader that reads nothing.
func (l *splitQueue) add(opts topicclient.ReaderOptions) {
	l.t.Helper()
	opts.AddConsumer = true
	opts.KeepUnread = time.Hour
	closeSDK(l.t, l.open(opts))
	testcheck.Elapse(time.Second)
}

// wantRead runs a reader until it has caught up, and checks that it gets exactly these bodies, with each group in order.
func (l *splitQueue) wantRead(reader string, want []string) {
	l.t.Helper()
	r := l.open(topicclient.ReaderOptions{Consumer: reader})
	ctx, cancel := context.WithTimeout(l.t.Context(), 8*time.Second)
	defer cancel()

	var got []string
	for batch, err := range r.Batches(ctx, topicclient.BatchOptions{}) {
		if !errors.Is(err, context.DeadlineExceeded) {
			testcheck.Must(l.t, err)
		}
		for _, m := range batch {
			got = append(got, string(m.Body))
		}
	}
	closeSDK(l.t, r)
	testcheck.Elapse(time.Second)
	wantGroupsInOrder(l.t, "the reader", got, want)
}

func wantGroupsInOrder(t *testing.T, who string, got, want []string) {
	t.Helper()
	byGroup := func(bodies []string) string {
		return strings.Join(slices.SortedStableFunc(slices.Values(bodies), func(a, b string) int { return strings.Compare(a[:1], b[:1]) }), " ")
	}
	if byGroup(got) != byGroup(want) {
		t.Errorf("%s got\n%s\nwant\n%s", who, byGroup(got), byGroup(want))
	}
}

// preview and apply use different gateways.
func (l *splitQueue) preview(action string) (result admin.ReaderResult) {
	l.t.Helper()
	l.a.AdminCall(http.MethodGet, ledgerQueue+"/readers/"+action, &result)
	return result
}

func (l *splitQueue) apply(action string) (result admin.ReaderResult) {
	l.t.Helper()
	l.b.AdminCall(http.MethodPost, ledgerQueue+"/readers/"+action, &result)
	return result
}

// wantRefusal checks that an action fails, and leaves the offsets of the reader "ledger" unchanged.
func (l *splitQueue) wantRefusal(action string, status int, text string) {
	l.t.Helper()
	before := l.committed("ledger")
	w := l.b.AdminDo(admin.Options{}, http.MethodPost, ledgerQueue+"/readers/"+action)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		l.t.Errorf("%s: status %d with %s, want %d with %q", action, w.Code, w.Body, status, text)
	}
	if after := l.committed("ledger"); !slices.Equal(before, after) {
		l.t.Errorf("%s has changed the offsets from %v to %v", action, before, after)
	}
}

// seek previews a seek, applies its plan, and checks the counts of both.
func (l *splitQueue) seek(reader, to string, skipped, repeated int) {
	l.t.Helper()
	action := "seek?reader=" + reader + "&to=" + to
	previewed := l.preview(action)
	if previewed.Skipped != int64(skipped) || previewed.Repeated != int64(repeated) {
		l.t.Errorf("%s: the preview is %+v, want %d skipped and %d repeated", action, previewed, skipped, repeated)
	}
	if diff := cmp.Diff(previewed, l.apply(action+"&plan="+previewed.Plan)); diff != "" {
		l.t.Errorf("%s (-preview +result):\n%s", action, diff)
	}
}

// committed returns a consumer's offsets by partition, as the topic server reports them.
func (l *splitQueue) committed(consumer string) (offsets []int64) {
	l.t.Helper()
	d, err := ydb.Describe(l.t.Context(), l.a.Conn.Topics(), ydb.DescribeRequest{Path: ledgerTopic, Consumer: consumer})
	testcheck.Must(l.t, err)
	for _, p := range d.Partitions {
		offsets = append(offsets, p.Committed)
	}
	return offsets
}

// rewindsSplits reports whether the server can move a reader back into a split partition that it has finished.
func (l *splitQueue) rewindsSplits() bool { return l.Profile != topicd.Profile244 }
