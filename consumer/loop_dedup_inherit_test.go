package consumer_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// hidden returns a message whose deduplication ID the server does not check, as a stalled gateway
// would write it.
func hidden(body, group string) message {
	return message{body: body, group: group, deduplication: "d", private: true}
}

func (s *stack) perGroup() *consumer.Queue {
	of := s.fifoSpec()
	of.PerGroup = func() bool { return true }
	return s.c.Queue(of)
}

// goOnWith lists the ways to continue a test, with or without a new partition owner.
var goOnWith = map[string]func(s *stack){
	"as it is": func(*stack) {},
	"stop":     (*stack).restart,
	"crash":    (*stack).crash,
}

// A copy in a child partition is a duplicate of the message in the parent, regardless of which gateway
// reads them and of what happened to the original.
func TestDuplicateAfterASplit(t *testing.T) {
	for name, goOn := range goOnWith {
		for _, parent := range []string{"in flight", "done before", "done after"} {
			t.Run(parent+", "+name, func(t *testing.T) {
				splitting(t, func(_ *testing.T, s *stack) {
					s.write(0, hidden("m", "g"))
					q := s.perGroup()
					m := s.want(q, "m")["m"]
					if parent == "done before" {
						s.delete(q, m)
						testcheck.Elapse(2 * time.Second) // committed
						goOn(s)
					}
					testcheck.Must(s.t, s.control.Split(topic, 0))
					testcheck.Must(s.t, s.control.Split(topic, 1))
					s.write(3, hidden("copy", "g"), message{body: "next", group: "h", deduplication: "e"})
					q = s.perGroup()
					s.delete(q, s.want(q, "next")["next"])
					if parent != "done before" {
						goOn(s)
						q = s.perGroup()
						s.hide(q, m, 0)
						s.delete(q, s.want(q, "m")["m"])
					}
					s.wantNone(q, 4*time.Minute)
					goOn(s)
					q = s.perGroup()
					s.wantNone(q, 10*time.Second)
					testcheck.Elapse(time.Minute)
					s.write(3, hidden("later", "g")) // the window has passed
					s.delete(q, s.want(q, "later")["later"])
					s.wantCounts(q, 0, 0, 0)
				})
			})
		}
	}
}

// Children get their parent's IDs from its machine. On a cluster that limits the read speed, rereading
// the last five minutes would take half that time.
func TestChildrenDoNotRereadTheParent(t *testing.T) {
	testsize.Large(t)
	splittingAs(t, topicd.ProfileCloud, func(t *testing.T, s *stack) {
		const megabytes = 40
		var large []message
		for i := range megabytes {
			large = append(large, message{body: strings.Repeat("x", 1<<20), group: "g", deduplication: strconv.Itoa(i)})
		}
		s.write(0, large...)
		q := s.perGroup()
		for n := 0; n < megabytes; {
			got := s.receive(q, time.Minute)
			s.c.Free(got)
			s.delete(q, got...)
			n += len(got)
		}
		for _, parent := range []int64{0, 1} { // the children are 1 and 2, then 3 and 4
			testcheck.Elapse(time.Minute) // refills the read quota's burst
			testcheck.Must(s.t, s.control.Split(topic, parent))
			began := time.Now()
			id := strconv.Itoa(int(megabytes + parent))
			s.write(2*parent+1, message{body: "copy", group: "g", deduplication: "7"}, message{body: "next", group: "g", deduplication: id})
			s.delete(q, s.want(q, "next")["next"])
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("the first message of a child of %d came after %v", parent, took)
			}
		}
	})
}

// Another process gets the ancestors' IDs from a child's snapshot, even if their logs can only be read
// slowly.
func TestNextOwnerOfAChildDoesNotRereadTheParent(t *testing.T) {
	testsize.Large(t)
	for _, how := range []string{"stop", "crash"} {
		t.Run(how, func(t *testing.T) {
			splittingAs(t, topicd.ProfileCloud, func(t *testing.T, s *stack) {
				const megabytes = 40
				var large []message
				for i := range megabytes {
					large = append(large, message{body: strings.Repeat("x", 1<<20), group: "g", deduplication: strconv.Itoa(i)})
				}
				s.write(0, large...)
				q := s.fifo()
				for n := 0; n < megabytes; {
					got := s.receive(q, time.Minute)
					s.c.Free(got)
					s.delete(q, got...)
					n += len(got)
				}
				testcheck.Must(s.t, s.control.Split(topic, 0))
				s.write(1, message{body: "first", group: "g", deduplication: "first"})
				s.delete(q, s.want(q, "first")["first"])
				testcheck.Elapse(time.Second)
				goOnWith[how](s)
				began := time.Now()
				q = s.fifo()
				if c := s.probe(q, "7", "g"); !c.duplicate || c.Partition != 0 || c.Offset != 7 {
					t.Fatalf("an id of the parent: %+v", c)
				}
				s.write(1, message{body: "copy", group: "g", deduplication: "8", private: true}, message{body: "next", group: "g", deduplication: "next"})
				s.delete(q, s.want(q, "next")["next"])
				if took := time.Since(began); took > 5*time.Second {
					t.Errorf("the child was served after %v", took)
				}
			})
		})
	}
}

// A duplicate does not count as the first message with its ID, in child partitions either, even once
// the original has left the window.
func TestDuplicateOfADuplicateAfterASplit(t *testing.T) {
	for name, goOn := range goOnWith {
		t.Run(name, func(t *testing.T) {
			splitting(t, func(_ *testing.T, s *stack) {
				s.write(0, hidden("first", "g"))
				q := s.perGroup()
				s.delete(q, s.want(q, "first")["first"])
				testcheck.Elapse(4 * time.Minute)
				s.write(0, hidden("copy", "g"))
				s.wantNone(q, 2*time.Second)
				goOn(s)
				testcheck.Must(s.t, s.control.Split(topic, 0))
				testcheck.Elapse(time.Minute)
				s.write(1, hidden("second", "g"))
				q = s.perGroup()
				s.delete(q, s.want(q, "second")["second"])
				goOn(s)
				q = s.perGroup()
				s.write(1, hidden("copy of the second", "g"))
				s.wantNone(q, time.Minute)
			})
		})
	}
}

// A purge clears the IDs of the removed messages, also for present and future children.
func TestPurgeForgetsIDsOverASplit(t *testing.T) {
	testsize.Slow(t)
	for name, goOn := range goOnWith {
		for _, when := range []string{"before the split", "after the split", "before the second split"} {
			t.Run(when+", "+name, func(t *testing.T) {
				splitting(t, func(t *testing.T, s *stack) {
					s.write(0, hidden("purged", "g"))
					q := s.perGroup()
					s.want(q, "purged")
					if when == "before the split" {
						testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
						testcheck.Elapse(2 * time.Second)
						goOn(s)
						q = s.perGroup()
					}
					testcheck.Must(s.t, s.control.Split(topic, 0))
					testcheck.Elapse(time.Second)
					if when == "after the split" {
						s.wantCounts(q, 0, 1, 0)
						testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
					}
					if when == "before the second split" {
						s.write(1, message{body: "kept", group: "h", deduplication: "e"})
						s.want(q, "kept")
						testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
						testcheck.Elapse(2 * time.Second)
						goOn(s)
						q = s.perGroup()
						s.wantCounts(q, 0, 0, 0)
					}
					testcheck.Must(s.t, s.control.Split(topic, 1))
					goOn(s)
					q = s.perGroup()
					if s.sends(q, 3, "new", "g") {
						t.Fatal("the purged id is a duplicate")
					}
					if !q.PrivateDeduplication() {
						t.Error("the server would refuse the id")
					}
					goOn(s)
					q = s.perGroup()
					s.delete(q, s.want(q, "new")["new"])
					s.write(3, hidden("copy", "g"))
					goOn(s)
					q = s.perGroup()
					s.wantNone(q, time.Minute)
				})
			})
		}
	}
}

// A purge reaches children that were created after it began. A child that was notified but could not
// journal it before a power failure learns of it again.
func TestPurgeDuringASplit(t *testing.T) {
	for _, crash := range []bool{false, true} {
		t.Run(fmt.Sprintf("crash: %v", crash), func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				s.write(0, hidden("purged", "g"))
				q := s.perGroup()
				s.want(q, "purged")
				s.control.Delay("DescribeConsumer", 1, 4*time.Second)
				done := make(chan error, 1)
				go func() { done <- q.PurgeTo(t.Context(), nil) }()
				testcheck.Elapse(time.Second)
				testcheck.Must(s.t, s.control.Split(topic, 0))
				testcheck.Elapse(time.Second) // the children have inherited
				testcheck.Must(s.t, <-done)
				if crash {
					s.crash()
				}
				s.write(1, hidden("new", "g"))
				wait := time.Minute
				if crash {
					q, wait = s.perGroup(), 20*time.Second
				}
				if got := bodies(s.receive(q, wait)); !slices.Equal(got, []string{"new"}) {
					t.Errorf("received %v, want what was sent after the purge", got)
				}
			})
		})
	}
}

// A purge forgets the IDs of partitions that are finished, too.
func TestPurgeForgetsIDsOfFinishedPartitions(t *testing.T) {
	for name, goOn := range goOnWith {
		t.Run(name, func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				s.write(0, hidden("done", "g"))
				q := s.perGroup()
				s.delete(q, s.want(q, "done")["done"])
				testcheck.Elapse(2 * time.Second)
				testcheck.Must(s.t, s.control.Split(topic, 0))
				goOn(s)
				q = s.perGroup()
				s.wantNone(q, 2*time.Second)
				testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
				goOn(s)
				q = s.perGroup()
				s.write(1, hidden("new", "g"))
				s.delete(q, s.want(q, "new")["new"])
				s.write(1, hidden("copy", "g"))
				goOn(s)
				q = s.perGroup()
				s.wantNone(q, time.Minute)
			})
		})
	}
}

// A purge keeps the IDs of messages sent after it, even once those messages and their partition are
// finished.
func TestPurgeInTheMiddleOfAParent(t *testing.T) {
	for name, goOn := range goOnWith {
		for _, done := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, parent done: %v", name, done), func(t *testing.T) {
				splitting(t, func(t *testing.T, s *stack) {
					s.write(0, message{body: "purged", group: "h", deduplication: "e", private: true})
					q := s.perGroup()
					s.want(q, "purged")
					testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
					s.write(0, hidden("kept", "g"))
					kept := s.want(q, "kept")["kept"]
					if done {
						s.delete(q, kept)
						testcheck.Elapse(2 * time.Second)
						goOn(s)
					}
					testcheck.Must(s.t, s.control.Split(topic, 0))
					testcheck.Elapse(time.Second)
					s.write(1, hidden("copy", "g"), message{body: "new", group: "h", deduplication: "e", private: true})
					goOn(s)
					q = s.perGroup()
					s.delete(q, s.want(q, "new")["new"])
					s.wantNone(q, 10*time.Second)
				})
			})
		}
	}
}

// Child 2 shares a journal partition with its finished parent, and writes a snapshot before child 1 has opened.
func TestSiblingDoesNotTrimTheIDsOfTheParent(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		f.spec.MaxPartitions = 32 // two journal partitions
		g := f.takeOver()
		g.send("d", "first")
		g.drain("first")
		f.routing.move("nobody")
		testcheck.Elapse(2 * time.Second)
		testcheck.Must(t, f.control.Split(topic, 0))
		allowFences := f.failFences(1)
		g = f.takeOver()
		testcheck.Elapse(5 * time.Second)
		allowFences()
		f.write(1, hidden("copy", "g"), message{body: "next", group: "g", deduplication: "e"})
		testcheck.Elapse(30 * time.Second)
		g.drain("next")
	})
}
