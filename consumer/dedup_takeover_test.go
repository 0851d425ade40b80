package consumer_test

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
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
			after(t, time.Second)
		}
		s.crash()
		began := time.Now()
		q = s.fifo()
		last := fmt.Sprint(*takeoverIDs - 1)
		c, err := q.Reserve(t.Context(), []consumer.DeduplicationID{{ID: last}, {ID: "new"}})
		if err != nil || !c[0].Duplicate || c[1].Duplicate {
			t.Fatalf("the last id and a new one: %+v, %v", c, err)
		}
		at := s.write(0, message{body: "next", group: "g", deduplication: "new"})
		q.Complete(c, []consumer.Written{{}, {Offset: at}})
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
	var ids []consumer.DeduplicationID
	var batch []message
	for i := from; i < to; i++ {
		ids = append(ids, consumer.DeduplicationID{ID: strconv.Itoa(i)})
		batch = append(batch, message{body: body, group: fmt.Sprint(partition, "/", i%100), deduplication: strconv.Itoa(i)})
	}
	reservations, err := q.Reserve(s.t.Context(), ids)
	testcheck.Must(s.t, err)
	first := s.write(partition, batch...)
	written := make([]consumer.Written, len(ids))
	for i := range written {
		written[i] = consumer.Written{Partition: partition, Offset: first + int64(i)}
	}
	q.Complete(reservations, written)
}

// The same holds if no message was received. IDs that are not in the journal, from a Topic API writer
// or from the last moment, are also known.
func TestTakeoverOfABacklog(t *testing.T) {
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			splittingAs(t, topicd.ProfileCloud, func(t *testing.T, s *stack) {
				const second, foreign = 1000, 10_999
				q, body := s.fifo(), strings.Repeat("m", 950)
				for n := 0; n < *takeoverIDs; n += second {
					after(t, time.Second)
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
				for i := max(0, *takeoverIDs-270*second); i < *takeoverIDs; i++ { // older IDs may have expired
					if c := reservation(t, q, strconv.Itoa(i)); !c.Duplicate || c.Offset != int64(i) {
						t.Fatalf("id %d: %+v", i, c)
					}
				}
				took, reading := time.Since(began), time.Duration(*takeoverIDs/second)*time.Second/2
				t.Logf("%d ids: sends are accepted after %v", *takeoverIDs, took)
				if took > min(reading/2, 30*time.Second) {
					t.Errorf("sends are accepted after %v; to read all messages takes %v", took, reading)
				}
				after(t, 5*time.Minute)
				if c := reservation(t, q, strconv.Itoa(*takeoverIDs-2*second)); c.Duplicate {
					t.Errorf("five minutes later: %+v", c)
				}
			})
		})
	}
}
