package consumer_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

const (
	// agedBlob and agedBody are the sizes of the blobs, and of the messages of long deleted ranges.
	agedBlob = 256 << 10
	agedBody = 64 << 10
	// rangeReads is how many messages of a deleted range a count or a search may read, whatever its length. That is the
	// credit of one read and the blobs at its ends, and two blobs at the end of the range.
	rangeReads = (1<<20 + 4*agedBlob) / agedBody
	// longRange is the length of a range that must not be read.
	longRange = 2 * rangeReads
)

// aged is a queue whose worker deletes all messages except those that begin with "bad", which stay in flight.
type aged struct {
	*stack
	of       consumer.Spec
	sent     int // messages
	failures []consumer.Received
	ranges   []consumer.Span // that the worker has deleted
}

// openAged returns a queue that keeps its messages for an hour, on a cluster with or without a read quota.
func openAged(t *testing.T, m mode, quota bool) *aged {
	t.Helper()
	options := topicd.Options{Profile: topicd.ProfileNewest, BlobBytes: agedBlob}
	if quota {
		options.Profile = topicd.ProfileStrict
	}

	s := openWith(t, options, m.apply, func(o *consumer.Options) { o.ReadQuota = quota })
	s.createTopic(topic, 1)
	return &aged{stack: s, of: foreignSpec(time.Hour)}
}

func withAged(t *testing.T, test func(t *testing.T, a *aged)) {
	t.Helper()
	inEachMode(t, func(t *testing.T, m mode) {
		a := openAged(t, m, true)
		defer a.close()
		test(t, a)
	})
}

// work receives and settles messages up to the one at offset last.
func (a *aged) work(last int64) {
	a.t.Helper()
	q := a.c.Queue(a.of)
	for done := false; !done; {
		got := a.receiveFor(q, time.Minute, 12*time.Hour)
		if len(got) == 0 {
			a.t.Fatalf("offset %d was not delivered", last)
		}

		a.c.Free(got)
		for _, m := range got {
			done = done || m.Offset == last
			if strings.HasPrefix(string(m.Record.Data), "bad") {
				a.failures = append(a.failures, m)
			} else {
				a.delete(q, m)
			}
		}
	}
}

// send writes messages, and returns the offset of the first. In a FIFO queue they have a group of their own.
func (a *aged) send(messages ...message) int64 {
	a.t.Helper()
	if a.of.FIFO {
		for i := range messages {
			messages[i].group = strconv.Itoa(a.sent)
			messages[i].deduplication = strconv.Itoa(a.sent + i)
		}
	}

	a.sent += len(messages)
	return a.write(0, messages...)
}

func (a *aged) fail() {
	a.t.Helper()
	a.work(a.send(plain("bad")...))
}

// pass sends and deletes a range of messages.
func (a *aged) pass(count int64) {
	a.t.Helper()
	batch := slices.Repeat(plain(strings.Repeat(".", agedBody)), 8)
	var end int64
	for left := count; left > 0; left -= int64(len(batch)) {
		batch = batch[:min(left, int64(len(batch)))]
		end = a.send(batch...) + int64(len(batch))
		a.work(end - 1)
	}
	a.ranges = append(a.ranges, consumer.Span{From: end - count, End: end})
}

// expireFailureBeforeRange leaves a closed queue in which a failure has expired, and the deleted range behind it has not.
func (a *aged) expireFailureBeforeRange(t *testing.T) {
	t.Helper()
	a.fail()
	testcheck.Elapse(30 * time.Minute)
	a.pass(longRange)
	a.restart()
	testcheck.Elapse(40 * time.Minute)
}

// readsOf calls run on a new consumer, and returns how many messages of each deleted range the server has sent.
func (a *aged) readsOf(run func()) []int {
	a.restart()

	var mu sync.Mutex
	read := make([]int, len(a.ranges))
	note := func(offset int64) {
		mu.Lock()
		defer mu.Unlock()
		if i := slices.IndexFunc(a.ranges, func(r consumer.Span) bool { return offset >= r.From && offset < r.End }); i >= 0 {
			read[i]++
		}
	}
	defer a.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		for _, d := range m.GetReadResponse().GetPartitionData() {
			for _, b := range d.GetBatches() {
				for _, data := range b.GetMessageData() {
					if len(data.GetData()) == agedBody {
						note(data.GetOffset())
					}
				}
			}
		}
		return topicd.Fault{}
	})()

	run()
	mu.Lock()
	defer mu.Unlock()
	return slices.Clone(read)
}

// wantRangesSkipped calls run on a new consumer, which must not read the deleted ranges.
func (a *aged) wantRangesSkipped(what string, run func()) {
	a.t.Helper()
	for i, read := range a.readsOf(run) {
		if read > rangeReads {
			a.t.Errorf("%s has read %d messages of the deleted range %+v, want at most %d", what, read, a.ranges[i], rangeReads)
		}
	}
}

// search returns the offsets of all messages in a state.
func (a *aged) search(state lease.State) (offsets []int64) {
	a.t.Helper()
	r := consumer.PeekRequest{State: state, Max: 100}
	for range 100 {
		found, err := a.c.Search(a.t.Context(), a.of, r)
		testcheck.Must(a.t, err)
		for _, m := range found.Messages {
			offsets = append(offsets, m.Offset)
		}
		if found.Next == nil {
			return offsets
		}
		r.From = *found.Next
	}
	a.t.Fatal("the search does not end")
	return nil
}

// interruptMove closes the queue during the move of a visible message. The target stays unavailable until mend.
func (a *aged) interruptMove() (mend func()) {
	a.t.Helper()
	mend = a.failCalls("StreamWrite", dead)
	ctx, cancel := context.WithTimeout(a.t.Context(), time.Second)
	defer cancel()
	if _, err := startMove(ctx, a.c, a.c.Queue(a.of), consumer.TargetOf("x"), 1); err == nil {
		a.t.Fatal("the move was not interrupted")
	}

	a.restart()
	return mend
}

func (a *aged) allowMoves() {
	a.createTopic(dead, 1)
	a.resolveOnly("x")
	a.restart()
}

// closeWithoutSnapshot leaves the journal as a crash does.
func (a *aged) closeWithoutSnapshot() {
	defer a.failCalls("StreamWrite", journalPath())()
	_ = a.c.Close(context.Background()) // The last append fails.
	a.c = a.another("after the crash")
}
