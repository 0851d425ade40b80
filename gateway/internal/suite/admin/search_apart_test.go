package admin_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// The gateway asks for each partition separately if a queue has shards, or if an action names its messages.

const distantRoundTrip = 150 * time.Millisecond

// newShardedQueue returns a queue with the given shards, which two gateways share. Its messages have at least size bytes.
func newShardedQueue(t *testing.T, name string, shards int, counts []int, size int) *wideQueue {
	opts := teststack.FleetOptions{Latency: distantRoundTrip, Profile: topicd.ProfileStrict, ReadQuota: true, Log: new(testcheck.Log)}
	s := teststack.NewFleet(t, opts, "a", "b").All[0].Stack
	partitions := fmt.Sprint(len(counts))
	s.CreateQueue(name, teststack.Sharded(name, shards, "YdbMinActivePartitions", partitions, "YdbMaxActivePartitions", partitions))

	q := &wideQueue{Stack: s, name: name, roundTrip: distantRoundTrip}
	var writes sync.WaitGroup
	for partition, count := range counts {
		records := teststack.NumberedRecords(len(q.bodies), len(q.bodies)+count, size)
		writes.Go(func() { s.WriteRecords("/local/"+name, int64(partition), fmt.Sprint("writer", partition), records...) })
		for _, r := range records {
			q.bodies = append(q.bodies, string(r.Data))
		}
	}
	writes.Wait()
	return q
}

// preview returns the tokens of the positions of a selection.
func (q *wideQueue) preview(query string) (positions []string) {
	q.T.Helper()
	token := ""
	for range 1000 {
		page := q.PeekMessages(q.name + "/messages?limit=1000&" + query + "&page_token=" + token)
		if page.Positions != "" {
			positions = append(positions, page.Positions)
		}
		if token = page.NextPageToken; token == "" {
			return positions
		}
	}
	q.T.Fatalf("the preview of %s does not end", query)
	return nil
}

// wantConfirmed applies an action to the messages of a preview.
func (q *wideQueue) wantConfirmed(c admin.Change, want admin.Tally) {
	q.T.Helper()
	c.Query.Limit = 1000
	for _, err := range c.Pages(func(e admin.Edit) (*admin.EditResult, error) {
		began := time.Now()
		result, err := q.Server.Overview().EditMessages(q.T.Context(), q.name, e)
		if took := time.Since(began); took > 8*time.Second {
			q.T.Errorf("a page of the %s took %v", c.Action, took)
		}
		return result, err
	}) {
		testcheck.Must(q.T, err)
	}
	if c.Tally != want {
		q.T.Errorf("%s: got %+v, want %+v", c.Action, c.Tally, want)
	}
}

func TestShardsAndConfirmedActionsOnManyDistantPartitions(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		queue, target      string
		shards, partitions int
	}{
		{"q", "to", 4, 32},
		{"q", "to", 1, 100},
		{"q.fifo", "to.fifo", 4, 100},
	} {
		t.Run(fmt.Sprint(test.queue, " ", test.shards, " ", test.partitions), func(t *testing.T) {
			if test.partitions > 32 {
				testsize.Slow(t)
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				q := newShardedQueue(t, test.queue, test.shards, slices.Repeat([]int{10}, test.partitions), 0)
				last := q.bodies[len(q.bodies)-1]
				q.within(searchRoundTrips, "search", func() { q.WantFound(q.name, "contains="+last, last) })
				q.within(searchRoundTrips, "list", func() { q.WantFound(q.name, "limit=1000", q.bodies...) })

				// Every partition has a message with a 7.
				rest := slices.DeleteFunc(slices.Clone(q.bodies), func(body string) bool { return strings.Contains(body, "7") })
				sevens := admin.Change{Action: "delete", Positions: q.preview("contains=7")}
				testcheck.Sleep(time.Minute) // The action finds nothing in the cache.
				q.within(searchRoundTrips, "confirmed delete", func() {
					q.wantConfirmed(sevens, admin.Tally{Changed: int64(len(q.bodies) - len(rest))})
				})
				q.wantConfirmed(sevens, admin.Tally{Unchanged: int64(len(q.bodies) - len(rest))})
				q.WantFound(q.name, "limit=1000", rest...)

				createWide(q.Stack, test.target, 2)
				q.wantConfirmed(admin.Change{Action: "redrive", To: test.target, Positions: q.preview("")}, admin.Tally{Changed: int64(len(rest))})
				q.WantFound(q.name, "limit=1000")
			})
		})
	}
}

func TestPagesOfUnequalPartitionsInShards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newShardedQueue(t, "q", 2, []int{3, 1, 40, 2, 2, 50, 5, 7}, 0)
		for _, query := range []string{"limit=7", "limit=1000", "contains=m&limit=4", "contains=m&limit=42"} {
			q.WantFound("q", query, q.bodies...)
		}
	})
}

// A FIFO redrive looks for messages in flight first. That must not take it through the backlogs of unrelated partitions.
func TestFIFORedriveFromTheLastOfManyPartitions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newShardedQueue(t, "q.fifo", 4, append(slices.Repeat([]int{1100}, 31), 1), 0)
		createWide(q.Stack, "to.fifo", 1)
		q.WantEdit(q.name, "redrive?all=true&partition=31&to=to.fifo", admin.EditResult{Matched: 1, Changed: 1})
	})
}

// After a rejection, a redrive looks at its messages again, to count those that have stayed.
func TestRejectedRedriveOfManyDistantPartitions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const partitions = 32
		q := newShardedQueue(t, "q", 1, slices.Repeat([]int{1}, partitions), 0)
		q.WriteRecords("/local/q", partitions-1, "zipper", teststack.GzipRecord(t, []byte("zipped")))
		q.CreateQueue("raw", nil)
		q.LimitCodecs("/local/raw", codec.Raw)
		w := q.AdminDo(admin.Options{}, http.MethodPost, "q/messages/redrive?all=true&to=raw")
		if w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), "rejected a message") {
			t.Errorf("status %d: %s", w.Code, w.Body)
		}
	})
}

// A cluster reports no size for a small partition, so its messages may be larger than a concurrent search expects.
func TestEachPageOfLargeMessagesPassesAPartition(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const partitions = 32
	for _, shards := range []int{1, 4} {
		synctest.Test(t, func(t *testing.T) {
			q := newShardedQueue(t, "q", shards, slices.Repeat([]int{4}, partitions), 200_000)
			page := q.PeekMessages("q/messages?contains=m&body_limit=1")
			if len(page.Messages) < 4 {
				t.Errorf("with %d shards, the page has %d messages, want at least the four of the first partition", shards, len(page.Messages))
			}
		})
	}
}
