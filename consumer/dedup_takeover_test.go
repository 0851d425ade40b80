package consumer_test

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// Five minutes at 1,000 messages per second are 300,000 IDs, which takes a minute of real time.
var takeoverIDs = flag.Int("takeover.ids", 20_000, "deduplication ids that TestTakeoverWithinTheReadQuota leaves to the next owner")

// On a cluster that limits reads to twice the write speed, the gateway that takes over a FIFO
// partition after a power failure quickly has the IDs of the last five minutes and serves it.
func TestTakeoverWithinTheReadQuota(t *testing.T) {
	testsize.Large(t)
	splittingAs(t, topicd.ProfileCloud, func(t *testing.T, s *stack) {
		const second = 1000
		q := s.fifo()
		for n := 0; n < *takeoverIDs; n += second {
			batch := make([]message, second)
			for i := range batch {
				batch[i] = message{body: "m", group: strconv.Itoa(i), deduplication: strconv.Itoa(n + i)}
			}
			s.write(0, batch...)
			for left := second; left > 0; {
				got := s.receive(q, time.Minute)
				s.c.Free(got)
				s.delete(q, got...)
				left -= len(got)
			}
			testcheck.Elapse(time.Second)
		}
		s.crash()
		began := time.Now()
		q = s.fifo()
		last := fmt.Sprint(*takeoverIDs - 1)
		c := s.sendTo(q, 0, message{body: "copy", group: "g", deduplication: last}, message{body: "next", group: "g", deduplication: "new"})
		if !c[0].duplicate || c[1].duplicate {
			t.Fatalf("the last id and a new one: %+v", c)
		}
		s.delete(q, s.want(q, "next")["next"])
		took := time.Since(began)
		t.Logf("%d ids: served after %v", *takeoverIDs, took)
		if took > 30*time.Second {
			t.Errorf("served after %v", took)
		}
	})
}

// send stores a message for each ID in [from, to), as the gateway does.
func (s *stack) send(q *consumer.Queue, partition int64, body string, from, to int) {
	s.t.Helper()
	for i, r := range s.sendTo(q, partition, withIDs(partition, body, from, to)...) {
		if r.duplicate {
			s.t.Fatalf("the new id %d is a duplicate: %+v", from+i, r)
		}
	}
}

// withIDs returns a message for each ID in [from, to), in groups that no other partition has.
func withIDs(partition int64, body string, from, to int) []message {
	var batch []message
	for i := from; i < to; i++ {
		batch = append(batch, message{body: body, group: fmt.Sprint(partition, "/", i%100), deduplication: strconv.Itoa(i)})
	}
	return batch
}

// The same holds if no message was received. IDs that are not in the journal, from a Topic API writer
// or from the last moment, are also known.
func TestTakeoverOfABacklog(t *testing.T) {
	testsize.Slow(t)
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			splittingAs(t, topicd.ProfileCloud, func(t *testing.T, s *stack) {
				const second, foreign = 1000, 10_999
				q, body := s.fifo(), strings.Repeat("m", 950)
				for n := 0; n < *takeoverIDs; n += second {
					testcheck.Elapse(time.Second)
					if n+second-1 != foreign {
						s.send(q, 0, body, n, n+second)
						continue
					}
					s.send(q, 0, body, n, foreign)
					s.write(0, message{body: body, group: "g", deduplication: strconv.Itoa(foreign)})
				}
				restart(s)
				began := time.Now()
				q = s.fifo()
				oldest := max(0, *takeoverIDs-270*second) // Older IDs may have expired.
				for i, c := range s.sendTo(q, 0, withIDs(0, "copy", oldest, *takeoverIDs)...) {
					if !c.duplicate || c.Offset != int64(oldest+i) {
						t.Fatalf("id %d: %+v", oldest+i, c)
					}
				}
				took, reading := time.Since(began), time.Duration(*takeoverIDs/second)*time.Second/2
				t.Logf("%d ids: sends are accepted after %v", *takeoverIDs, took)
				if took > min(reading/2, 30*time.Second) {
					t.Errorf("sends are accepted after %v; to read all messages takes %v", took, reading)
				}
				testcheck.Elapse(5 * time.Minute)
				if c := s.probe(q, strconv.Itoa(*takeoverIDs-2*second), "g"); c.duplicate {
					t.Errorf("five minutes later: %+v", c)
				}
			})
		})
	}
}

// Sends do not wait until a Topic API writer's backlog is read. The journaled IDs within it are known all the same, even
// if they are too scattered to be read around.
func TestSendsDoNotWaitForTheBacklogOfAWriter(t *testing.T) {
	testsize.Slow(t)
	splittingAs(t, topicd.ProfileCloud, func(t *testing.T, s *stack) {
		const sends = 40
		q := s.fifo()
		for n := 0; n < 6000; n += 1000 { // These fill the readahead.
			s.send(q, 0, "m", n+sends, n+sends+1000)
			testcheck.Elapse(time.Second)
		}
		var offsets []int64
		for n := range sends {
			offset := s.write(0, message{body: strings.Repeat("w", 1<<20), group: "writer"})
			s.send(q, 0, "m", n, n+1)
			offsets = append(offsets, offset+1)
			testcheck.Elapse(time.Second)
		}

		s.restart()
		began := time.Now()
		retries := s.sendTo(s.fifo(), 0, withIDs(0, "copy", 0, sends)...)

		if took := time.Since(began); took > consumer.WindowWait+time.Second {
			t.Errorf("the first send took %v", took)
		}
		for n, c := range retries {
			if !c.duplicate || c.Offset != offsets[n] {
				t.Errorf("the retry of ID %d got %+v, want the duplicate of offset %d", n, c, offsets[n])
			}
		}
	})
}
