package admin_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// wideQueue is a queue in a distant cluster with a read quota.
type wideQueue struct {
	*teststack.Stack
	name      string
	roundTrip time.Duration
	bodies    []string // of the pending messages, in the order of a search
}

// newWideQueue fills each partition with the given number of messages, and deletes the first of all. It returns the
// queue at a new gateway, which has to recover it from the journal.
func newWideQueue(t *testing.T, name string, roundTrip time.Duration, sizes []int) *wideQueue {
	opts := teststack.Options{
		SharedServer: testserver.Start(t, topicd.Options{Latency: roundTrip, Profile: topicd.ProfileStrict}),
		Log:          new(testcheck.Log),
		Consumer:     func(o *consumer.Options) { o.ReadQuota = true },
	}
	s := teststack.New(t, opts)
	createWide(s, name, len(sizes))
	q := &wideQueue{name: name, roundTrip: roundTrip}
	var writes sync.WaitGroup
	for partition, size := range sizes {
		records := teststack.NumberedRecords(len(q.bodies), len(q.bodies)+size, 0)
		writes.Go(func() { s.WriteRecords("/local/"+name, int64(partition), fmt.Sprint("writer", partition), records...) })
		for _, r := range records {
			q.bodies = append(q.bodies, string(r.Data))
		}
	}
	writes.Wait()

	s.WantEdit(name, "delete?partition=0&contains=m0", admin.EditResult{Matched: 1, Changed: 1})
	q.bodies = q.bodies[1:]
	testcheck.Must(t, s.Server.Close(t.Context()))
	q.Stack = teststack.New(t, opts)
	testcheck.Sleep(20 * roundTrip)
	return q
}

func createWide(s *teststack.Stack, name string, partitions int) {
	attributes := object{"YdbMinActivePartitions": fmt.Sprint(partitions), "YdbMaxActivePartitions": fmt.Sprint(partitions)}
	if strings.HasSuffix(name, ".fifo") {
		attributes["FifoQueue"] = "true"
	}
	s.CreateQueue(name, attributes)
}

// within checks how many round trips a job takes.
func (q *wideQueue) within(roundTrips int, job string, do func()) {
	q.T.Helper()
	began := time.Now()
	do()
	took := int(time.Since(began) / q.roundTrip)
	q.T.Logf("%s: %d round trips", job, took)
	if took > roundTrips {
		q.T.Errorf("%s took %d round trips, want at most %d", job, took, roundTrips)
	}
}

// searchRoundTrips is the most that one search of small partitions may take.
const searchRoundTrips = 50

// The helpers fail the test if a page does not end in time.
func TestSearchesAndActionsOnManyDistantPartitions(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		queue, target string
		partitions    int
	}{
		{"q", "to", 32},
		{"q", "to", 100},
		{"q.fifo", "to.fifo", 32},
		{"q.fifo", "to.fifo", 100},
	} {
		t.Run(fmt.Sprint(test.queue, " ", test.partitions), func(t *testing.T) {
			if test.partitions > 32 || test.queue != "q" {
				testsize.Slow(t)
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				q := newWideQueue(t, test.queue, 150*time.Millisecond, slices.Repeat([]int{10}, test.partitions))
				last := q.bodies[len(q.bodies)-1]
				search := func(query string, want ...string) {
					t.Helper()
					q.within(searchRoundTrips, query, func() { q.WantFound(q.name, query, want...) })
					testcheck.Sleep(time.Minute) // The next search finds nothing in the cache.
				}
				search("contains="+last, last)
				search("limit=1000", q.bodies...)
				search("state=deleted", "m0")
				search("state=in_flight")
				search("newest=true&contains="+last, last)

				q.within(2*searchRoundTrips, "newest first", func() {
					if got, _ := q.Search(q.name, "newest=true&limit=1000"); len(got) != len(q.bodies) {
						t.Errorf("listed %d messages newest first, want %d", len(got), len(q.bodies))
					}
				})

				// Every partition has a message with a 7.
				sevens := 0
				for _, body := range q.bodies {
					if strings.Contains(body, "7") {
						sevens++
					}
				}
				q.within(2*searchRoundTrips, "delete", func() {
					q.WantEdit(q.name, "delete?contains=7&limit=1000", admin.EditResult{Matched: sevens, Changed: sevens})
				})
				search("contains=7")

				createWide(q.Stack, test.target, 2)
				rest := len(q.bodies) - sevens
				q.WantEdit(q.name, "redrive?all=true&limit=1000&to="+test.target, admin.EditResult{Matched: rest, Changed: rest})
				search("limit=1000")
			})
		})
	}
}

// Pages of any size list each message once and in order, whichever partitions they search concurrently.
func TestPagesOfUnequalPartitions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newWideQueue(t, "q", listRoundTrip, []int{3, 1, 40, 2, 2, 150, 5, 1, 30, 7})
		for _, query := range []string{"limit=7", "limit=1000", "contains=m&limit=7", "contains=m&limit=42", "contains=m&limit=1000"} {
			q.WantFound("q", query, q.bodies...)
		}

		// A page does not read the partitions that it cannot reach.
		testcheck.Sleep(time.Minute)
		before := q.Control.Calls("StreamRead")
		q.PeekMessages("q/messages?limit=1")
		if sessions := q.Control.Calls("StreamRead") - before; sessions > 4 {
			t.Errorf("a page of one message opened %d read sessions, want only those of one partition and its journal", sessions)
		}
	})
}

// A partition that cannot be read in time ends the page, and does not fail it.
func TestPageEndsAtASlowPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		wantPageToEndAtPartition2(t, newWideQueue(t, "q", listRoundTrip, []int{3, 3, 3, 3}))
	})
	synctest.Test(t, func(t *testing.T) { wantPageToEndAtPartition2(t, newShardedQueue(t, "q", 2, []int{2, 3, 3, 3}, 0)) })
}

func wantPageToEndAtPartition2(t *testing.T, q *wideQueue) {
	t.Helper()
	undo := q.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient) // nil for other messages
		topics := request.GetInitRequest().GetTopicsReadSettings()
		return topicd.Fault{Drop: p.Path == "/local/q" && len(topics) == 1 && slices.Contains(topics[0].GetPartitionIds(), 2)}
	})
	page := q.PeekMessages("q/messages?limit=1000")
	undo()
	if got := pageBodies(page); !slices.Equal(got, q.bodies[:5]) {
		t.Errorf("the page has %q, want the messages of the first two partitions", got)
	}
	testcheck.Sleep(time.Minute)
	rest := pageBodies(q.PeekMessages("q/messages?limit=1000&page_token=" + page.NextPageToken))
	if !slices.Equal(rest, q.bodies[5:]) {
		t.Errorf("the next page has %q, want %q", rest, q.bodies[5:])
	}
}

// The first page opens the queue. That alone is no reason to leave half of the read quota unused.
func TestDeleteIsSlowedDownOnlyForReceivers(t *testing.T) {
	t.Parallel()
	const count, size, speed = 1000, 4000, 1 << 20
	const paced = count * size * time.Second / speed
	for _, receivers := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := teststack.New(t, teststack.Options{Consumer: func(o *consumer.Options) { o.ReadQuota = true }})
			s.CreateQueue("q", nil)
			s.WriteRecords("/local/q", 0, "writer", teststack.NumberedRecords(0, count, size)...)
			if receivers {
				s.Receive("q", object{"VisibilityTimeout": 0, "WaitTimeSeconds": 1})
			}

			began := time.Now()
			s.WantEdit("q", "delete?all=true&limit=100", admin.EditResult{Matched: count, Changed: count})
			if took := time.Since(began); (took > paced/2) != receivers {
				t.Errorf("with receivers: %t, the delete took %v; reading at the write speed takes %v", receivers, took, paced)
			}
		})
	}
}

// A page is bounded by the decompressed bytes, so the stored sizes do not show how many partitions it can search.
func TestSearchOfCompressedMessagesFillsItsPages(t *testing.T) {
	t.Parallel()
	const partitions, perPartition, size, pageBytes = 32, 5, 200 << 10, 16 << 20
	records := slices.Repeat([]codec.Record{teststack.GzipRecord(t, bytes.Repeat([]byte("a"), size))}, perPartition)
	// The first page of a queue with shards ends as soon as it has learned what a message costs.
	for shards, sparePages := range map[int]int{1: 0, 2: 1} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			s.CreateQueue("q", teststack.Sharded("q", shards, "YdbMinActivePartitions", fmt.Sprint(partitions), "YdbMaxActivePartitions", fmt.Sprint(partitions)))
			for id := range int64(partitions) {
				s.WriteRecords("/local/q", id, fmt.Sprint("writer", id), records...)
			}

			var page admin.MessageList
			pages, scanned := 0, int64(0)
			for ; pages == 0 || (page.NextPageToken != "" && pages < 100); pages++ {
				page = s.PeekMessages("q/messages?contains=b&page_token=" + page.NextPageToken)
				scanned += page.Scanned
			}
			if want := partitions*perPartition*size/pageBytes + 1 + sparePages; pages > want || scanned != partitions*perPartition {
				t.Errorf("%d shards: %d pages have searched %d messages, want at most %d pages for all", shards, pages, scanned, want)
			}
		})
	}
}
