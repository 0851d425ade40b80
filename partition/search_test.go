package partition

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/clock"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// slowRead is longer than the deadline of a send or a move.
const slowRead = 25 * time.Second

// storeUnacknowledged starts a write, and calls fault once it is stored. Its acknowledgement is lost.
func (r laneRig) storeUnacknowledged(write func() error, fault func()) error {
	release := r.control.HoldAcks(standard.Path)
	done := make(chan error)
	go func() { done <- write() }()
	synctest.Wait()
	fault()
	r.control.KillSessions(standard.Path)
	release()
	return <-done
}

func TestStaleSequenceNumberMeansEviction(t *testing.T) {
	withNumbered(t, func(r laneRig, w numberedWriter) {
		testcheck.Must(r, w.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		testcheck.Must(r, r.storeUnacknowledged(func() error { return w.Write(r.Context(), inGroup(lowGroup, 3)) }, func() {
			r.control.ForgetProducers(standard.Path, 0)
			reportLast(r.control, 1)
		}))
		testcheck.Must(r, w.Write(r.Context(), inGroup(lowGroup, 4)))
		r.want(1, 2, 3, 4)
	})
}

// The retries of a move wait for one read, and write nothing before it has ended. What another
// producer writes meanwhile does not prolong the search.
func TestSearchOutlastsDeadlines(t *testing.T) {
	for name, fault := range map[string]func(laneRig){
		"eviction": func(r laneRig) { r.control.ForgetProducers(standard.Path, 0) },
		"split":    func(r laneRig) { testcheck.Must(r, r.control.Split(standard.Path, 0)) },
	} {
		t.Run(name, func(t *testing.T) {
			withNumbered(t, func(r laneRig, w numberedWriter) {
				delayReads(r.control, slowRead)
				other := make(chan error, 1)
				time.AfterFunc(5*time.Second, func() { other <- one(r.Context(), r.pool, standard, "g", "2").Err })
				write := func() error { return move(r.Context(), w, inGroup(lowGroup, 1), 3) }
				testcheck.Must(r, r.storeUnacknowledged(write, func() { fault(r) }))
				if n := r.control.Calls("StreamRead"); n != 1 {
					r.Errorf("the search took %d sessions", n)
				}
				testcheck.Must(r, <-other)
				r.want(1, 2)
			})
		})
	}
}

func TestLookupWaitsForTheReadQuota(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.pool.Write(r.Context(), standard, []Message{identified("g", "1")})[0].Err)
		delayReads(r.control, slowRead)
		ctx, cancel := context.WithTimeout(r.Context(), 3*slowRead)
		defer cancel()
		if got := r.pool.Write(ctx, standard, []Message{identified("g", "1")})[0]; got.Err != nil || got.Offset != 0 {
			r.Errorf("the duplicate has %+v", got)
		}
	})
}

// A lookup whose sender has given up blocks no later send, and no other lookup overlaps its read.
func TestLookupOutlastsItsSender(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		responses := delayReads(r.control, slowRead)
		send := func(body string) error {
			ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
			defer cancel()
			return one(ctx, r.pool, standard, "g", body).Err
		}
		for _, body := range []string{"1", "2"} {
			if err := r.storeUnacknowledged(func() error { return send(body) }, func() {}); !errors.Is(err, ErrUnavailable) {
				r.Errorf("message %s has %v", body, err)
			}
		}
		testcheck.Must(r, send("3"))
		if n := responses.Load(); n != 1 {
			r.Errorf("%d reads were started", n)
		}
		r.want(1, 2, 3)
	})
}

// An original above the floor takes one read session, and one below it takes a second.
func TestLookupOfDuplicateOpensFewSessions(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		send := func(p *Pool, body string) Result {
			return p.Write(r.Context(), standard, []Message{identified("g", body)})[0]
		}
		testcheck.Must(r, send(r.pool, "1").Err)
		testcheck.Must(r, send(r.newPool(Options{}), "2").Err)
		for _, tt := range []struct {
			body     string
			offset   int64
			sessions int
		}{{"2", 1, 1}, {"1", 0, 2}} {
			before := r.control.Calls("StreamRead")
			got := send(r.pool, tt.body)
			sessions := r.control.Calls("StreamRead") - before
			if got.Err != nil || got.Offset != tt.offset || sessions != tt.sessions {
				r.Errorf("got %+v in %d sessions, want %+v", got, sessions, tt)
			}
		}
	})
}

// After a restart, only a read of the parent can tell whether a message is stored there.
func TestLanesWriteNothingWhileTheParentIsUnreadable(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Write(r.Context(), inGroup(lowGroup, 1)))
		testcheck.Must(r, r.control.Split(standard.Path, 0))

		time.AfterFunc(time.Second, r.failReads(Ydb.StatusIds_UNAVAILABLE))
		restarted := r.newPool(Options{}).Lanes(standard.Path, "p")
		testcheck.Must(r, restarted.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		testcheck.Sleep(time.Second)
		r.want(1, 2)
	})
}

// The parent's last write is too old to be searched, so only the writer's memory prevents a duplicate.
func TestLanesRememberTheirMarksAcrossASplit(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1)))
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		testcheck.Sleep(2 * clockSkew)

		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		r.want(1, 2)
	})
}

func TestHighestAndOpenLeaveNothingToWrite(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		unwritten := inGroup(lowGroup, 1, 2)
		if l.HasIDs(unwritten) {
			r.Error("a new writer has its producer IDs")
		}
		testcheck.Must(r, l.Open(r.Context(), unwritten))
		if !l.HasIDs(unwritten) {
			r.Error("Open has not opened the lane")
		}
		if l.HasIDs(inGroup(highGroup, 3)) {
			r.Error("the writer has the producer ID of a lane that it has not opened")
		}
		if n := r.control.Calls("StreamWrite"); n != 1 {
			r.Errorf("Open took %d sessions for one lane, want 1", n)
		}

		_, err := l.Highest(r.Context(), unwritten[0])
		testcheck.Must(r, err)
		for id, offset := range l.Last() {
			r.Errorf("Last reports offset %d of partition %d before any write", offset, id)
		}

		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 2)))
		l.Close()
		synctest.Wait()
		if n := r.control.KillSessions(standard.Path); n != 0 {
			r.Errorf("%d sessions are open after Close", n)
		}
		r.want(2)
	})
}

// historyLength is how many messages addHistory writes.
const historyLength = 20

// countReads counts the messages that the server sends to readers from now on.
func (r laneRig) countReads() *atomic.Int64 {
	count := new(atomic.Int64)
	r.control.Intercept(func(p topicd.Passing) topicd.Fault {
		response, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		for _, partition := range response.GetReadResponse().GetPartitionData() {
			for _, batch := range partition.GetBatches() {
				count.Add(int64(len(batch.GetMessageData())))
			}
		}
		return topicd.Fault{}
	})
	return count
}

// addHistory sends messages to the partition of a group. Their bodies are "0".
func (r laneRig) addHistory(pool *Pool, group string) {
	for range historyLength {
		testcheck.Must(r, one(r.Context(), pool, standard, group, "0").Err)
	}
}

// splitAt splits the active partition of a group.
func (r laneRig) splitAt(group string) {
	id, _ := r.described().ForGroup(group)
	testcheck.Must(r, r.control.Split(standard.Path, id))
}

// wantBesidesHistory is like want, but ignores the messages of addHistory.
func (r laneRig) wantBesidesHistory(numbers ...int) {
	r.Helper()
	got := slices.DeleteFunc(r.stored(), func(n int) bool { return n == 0 })
	slices.Sort(got)
	if !slices.Equal(got, numbers) {
		r.Errorf("the topic has %v, want %v", got, numbers)
	}
}

// ownedLanes returns a writer that is the owner until the flag is set, and the number of its confirmations.
func (r laneRig) ownedLanes() (l *Lanes, replaced *atomic.Bool, confirmations *atomic.Int64) {
	replaced, confirmations = new(atomic.Bool), new(atomic.Int64)
	l = r.pool.Lanes(standard.Path, "p")
	l.ConfirmOwnerWith(func(context.Context) error {
		confirmations.Add(1)
		if replaced.Load() {
			return errors.New("replaced")
		}
		return nil
	})
	return l, replaced, confirmations
}

// undated returns messages that may have been written at any time.
func undated(group string, numbers ...int) []Numbered {
	list := inGroup(group, numbers...)
	for i := range list {
		list[i].Since = 0
	}
	return list
}

func asTried(list []Numbered) []Numbered {
	for i := range list {
		list[i].Tried = true
	}
	return list
}

func TestNewMessagesReadNoAncestor(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l, _, confirmations := r.ownedLanes()
		read := r.countReads()
		for generation := range 3 {
			r.addHistory(r.newPool(Options{}), lowGroup)
			r.splitAt(lowGroup)
			first := 1 + 3*generation
			testcheck.Must(r, l.Write(r.Context(), slices.Concat(undated(lowGroup, first), undated(highGroup, first+1))))
			testcheck.Must(r, l.Write(r.Context(), undated(lowGroup, first+2)))
			l.Disconnect()
		}
		if read.Load() != 0 || confirmations.Load() != 3 {
			r.Errorf("the writer read %d messages and confirmed %d times, want 0 and once for each of 3 splits", read.Load(), confirmations.Load())
		}
		r.wantBesidesHistory(1, 2, 3, 4, 5, 6, 7, 8, 9)
	})
}

// The search for a message whose acknowledgement was lost begins where the partition ended before the write.
func TestLostAcknowledgementOfNewMessageReadsNoHistory(t *testing.T) {
	faults := map[string]func(laneRig, string){
		"split": laneRig.splitAt,
		"eviction": func(r laneRig, group string) {
			id, _ := r.described().ForGroup(group)
			r.control.ForgetProducers(standard.Path, id)
		},
	}
	histories := map[string]func(r laneRig, group string){
		"own sends": func(r laneRig, group string) { r.addHistory(r.pool, group) },
		"described": func(r laneRig, group string) {
			r.addHistory(r.newPool(Options{}), group)
			r.pool.Forget(standard.Path)
		},
	}
	for faultName, fault := range faults {
		for historyName, addHistory := range histories {
			for _, group := range []string{lowGroup, codec.NoProducerGroup} {
				t.Run(faultName+"/"+historyName+"/"+group, func(t *testing.T) {
					withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
						l, _, _ := r.ownedLanes()
						read := r.countReads()
						for number := 1; number <= 3; number++ {
							addHistory(r, group)
							write := func() error { return l.Write(r.Context(), undated(group, number)) }
							testcheck.Must(r, r.storeUnacknowledged(write, func() { fault(r, group) }))
							synctest.Wait() // Until the read session has ended, the server sends it the next history.
							l.Disconnect()
						}
						if read.Load() != 3 {
							r.Errorf("the writer read %d messages, want only its own 3", read.Load())
						}
						r.wantBesidesHistory(1, 2, 3)
					})
				})
			}
		}
	}
}

// A call that has timed out is repeated after two splits. One message was stored, and the other was not.
func TestRetryOfNewMessagesReadsNoHistory(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l, _, _ := r.ownedLanes()
		r.addHistory(r.pool, lowGroup)
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		release := r.control.HoldAcks(standard.Path)
		if err := l.Write(ctx, undated(lowGroup, 1)); !errors.Is(err, ErrUnavailable) {
			r.Fatalf("the write returned %v, want a timeout", err)
		}
		release()
		for range 2 {
			r.splitAt(lowGroup)
			r.addHistory(r.pool, lowGroup)
		}

		read := r.countReads()
		testcheck.Must(r, l.Write(r.Context(), asTried(undated(lowGroup, 1, 2))))
		if read.Load() != 1 {
			r.Errorf("the writer read %d messages, want only its own", read.Load())
		}
		r.wantBesidesHistory(1, 2)
	})
}

// A writer is frozen before its first attempt. Its successor stores the message, and the topic then hides that.
func TestReplacedWriterDoesNotRepeatItsSuccessor(t *testing.T) {
	for name, hide := range map[string]func(laneRig){
		"split":    func(r laneRig) { r.splitAt(highGroup) },
		"eviction": func(r laneRig) { r.control.ForgetProducers(standard.Path, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
				l, replaced, _ := r.ownedLanes()
				r.splitAt(highGroup)
				testcheck.Must(r, l.Write(r.Context(), undated(highGroup, 1)))
				l.Disconnect()
				replaced.Store(true)
				successor := r.newPool(Options{}).Lanes(standard.Path, "p")
				testcheck.Must(r, successor.Write(r.Context(), asTried(undated(highGroup, 2))))
				successor.Disconnect()
				hide(r)

				ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
				defer cancel()
				if err := l.Write(ctx, undated(highGroup, 2)); !errors.Is(err, ErrUnavailable) {
					r.Errorf("the replaced writer got %v, want a timeout", err)
				}
				r.want(1, 2)
			})
		})
	}
}

func TestInheritedMessagesAreSearchedDespiteOwnership(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		inherited := func() []Numbered { return slices.Concat(undated(lowGroup, 1), undated(highGroup, 2)) }
		testcheck.Must(r, r.newPool(Options{}).Lanes(standard.Path, "p").Write(r.Context(), inherited()))
		r.splitAt(lowGroup)

		l, _, _ := r.ownedLanes()
		testcheck.Must(r, l.Write(r.Context(), asTried(inherited()[:1])))
		testcheck.Must(r, l.Write(r.Context(), append(asTried(inherited()[1:]), undated(highGroup, 3)...)))
		r.want(1, 2, 3)
	})
}

// A writer that cannot rule out other writers, like that of an SNS subscription, reads only what follows its last write.
func TestSearchBeginsAfterTheLanesLastWrite(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l, other := r.pool.Lanes(standard.Path, "p"), r.newPool(Options{}).Lanes(standard.Path, "p")
		r.addHistory(r.pool, lowGroup)
		testcheck.Must(r, l.Write(r.Context(), undated(lowGroup, 1)))
		testcheck.Must(r, other.Write(r.Context(), undated(lowGroup, 2)))
		r.splitAt(lowGroup)

		read := r.countReads()
		testcheck.Must(r, l.Write(r.Context(), undated(lowGroup, 2, 3)))
		if read.Load() != 1 {
			r.Errorf("the writer read %d messages, want only that of the other writer", read.Load())
		}
		r.wantBesidesHistory(1, 2, 3)
	})
}

const originPath = "/local/fixed"

// publish writes the next original, between two pauses that are much shorter than clockSkew.
func (r laneRig) publish(p *Pool) {
	testcheck.Sleep(200 * time.Millisecond)
	testcheck.Must(r, one(r.Context(), p, Topic{Path: originPath}, "", "original").Err)
	testcheck.Sleep(200 * time.Millisecond)
}

// A former owner has stored the copies 1 and 2 among other messages, and the target has split. Its successor retries
// them, beginning with either.
func TestCopyIsFoundAmongWhatFollowsItsOriginal(t *testing.T) {
	for name, tt := range map[string]struct {
		publishesHere bool
		retries       [][]int
		first         int64
	}{
		"all":                   {true, [][]int{{1, 2, 3}}, 1},
		"the last":              {true, [][]int{{2, 3}}, 3},
		"only a new one":        {true, [][]int{{3}}, 5},
		"a new one, then older": {true, [][]int{{3}, {2}, {1}}, 1},
		"published elsewhere":   {false, [][]int{{1, 2, 3}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
				other := r.newPool(Options{})
				former := other.Lanes(standard.Path, "p")
				publisher := other
				if tt.publishesHere {
					publisher = r.pool
				}
				for n := 1; n <= 3; n++ {
					testcheck.Must(r, one(r.Context(), r.pool, standard, "g", strconv.Itoa(10*n)).Err)
					r.publish(publisher)
					if n < 3 {
						testcheck.Must(r, former.Write(r.Context(), inGroup(lowGroup, n)))
					}
				}
				testcheck.Must(r, r.control.Split(standard.Path, 0))

				l := r.pool.Lanes(standard.Path, "p")
				l.CopyFrom(originPath, 0)
				for _, numbers := range tt.retries {
					settled, err := l.Settled(r.Context(), inGroup(lowGroup, numbers...))
					testcheck.Must(r, err)
					for i, n := range numbers {
						if settled[i] != (n < 3) {
							r.Errorf("copy %d counts as stored: %v, want %v", n, settled[i], n < 3)
						}
					}
				}
				if got := l.ancestor(l.current.lanesOf(0)[lowerHalf]).first; got != tt.first {
					r.Errorf("the search began at offset %d, want %d", got, tt.first)
				}
				testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1, 2, 3)))
				r.want(1, 2, 3, 10, 20, 30)
			})
		})
	}
}

func TestTimelineOfARecreatedTopicStartsEmpty(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Write(r.Context(), inGroup(lowGroup, 1, 2)))
		testcheck.Sleep(time.Second)
		state := r.pool.topic(standard.Path)
		old := state.known()
		end := func(m *Map) int64 { return state.timeline(m, 0).EndBefore(clock.Steady(time.Now())) }
		ends := []int64{end(old)}

		recreated := *old
		recreated.topicID += "1"
		ends = append(ends, end(&recreated))
		state.mu.Lock()
		state.install(&recreated)
		state.mu.Unlock()
		ends = append(ends, end(&recreated))
		if want := []int64{2, 0, 0}; !slices.Equal(ends, want) {
			r.Errorf("the known ends are %v, want %v", ends, want)
		}
	})
}
