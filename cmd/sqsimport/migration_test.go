package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/internal/testing/testcheck"
)

// sendTime is how long a send to the target of a simulation takes.
const sendTime = 10 * time.Millisecond

// simulation is the HTTP client of two servers in virtual time. Its messages are numbers.
type simulation struct {
	plan *migrate.Plan
	// isEmpty says whether a queue's receive with this number is empty although messages remain. It may be nil.
	isEmpty func(receive int) bool

	mu                 sync.Mutex
	queues             map[string]*simulatedQueue
	busy, mostBusy     int // requests that are waiting
	firstSend, lastUse map[string]time.Time
}

type simulatedQueue struct {
	total, received, deleted, receives int
	arrived                            []int
}

func newSimulation() *simulation {
	return &simulation{plan: new(migrate.Plan), queues: map[string]*simulatedQueue{}, firstSend: map[string]time.Time{}, lastUse: map[string]time.Time{}}
}

func (s *simulation) add(name string, messages int, deadLetter string) {
	s.plan.Add(name, nil, nil)
	s.plan.Find(name).DeadLetter = deadLetter
	s.queues[name] = &simulatedQueue{total: messages}
}

// run moves all queues, and returns how long that has taken.
func (s *simulation) run(ctx context.Context) (time.Duration, error) {
	connect := func(host string) *endpoint {
		client := sqs.New(sqs.Options{BaseEndpoint: new("http://" + host), HTTPClient: s, DisableMessageChecksumValidation: true})
		e := &endpoint{Client: client, urls: map[string]*string{}}
		for name := range s.queues {
			e.urls[name] = &name
		}
		return e
	}

	start := time.Now()
	err := moveAll(ctx, s.plan, connect("source"), connect("target"), false, io.Discard)
	return time.Since(start), err
}

func (s *simulation) Do(r *http.Request) (*http.Response, error) {
	response := httptest.NewRecorder()
	var request struct {
		QueueURL, MessageBody string
		Entries               []struct{ ID, MessageBody string }
	}
	if json.NewDecoder(r.Body).Decode(&request) != nil { // SNS
		response.WriteHeader(http.StatusBadRequest)
		return response.Result(), nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	result := object{}
	q := s.queues[request.QueueURL]
	switch r.URL.Host + " " + strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.") {
	case "source GetQueueAttributes":
		result["Attributes"] = values{
			"ApproximateNumberOfMessages": fmt.Sprint(q.total - q.received), "ApproximateNumberOfMessagesNotVisible": fmt.Sprint(q.received - q.deleted),
		}
	case "source ReceiveMessage":
		result["Messages"] = s.receive(q)
		s.lastUse[request.QueueURL] = time.Now()
	case "source DeleteMessageBatch":
		q.deleted += len(request.Entries)
	case "target SendMessage":
		s.store(request.QueueURL, request.MessageBody)
		s.wait(sendTime)
	case "target SendMessageBatch":
		var successful []object
		for _, entry := range request.Entries {
			s.store(request.QueueURL, entry.MessageBody)
			successful = append(successful, object{"Id": entry.ID})
		}
		result["Successful"] = successful
		s.wait(sendTime)
	}

	err := json.NewEncoder(response).Encode(result)
	return response.Result(), err
}

func (s *simulation) store(queue, body string) {
	q := s.queues[queue]
	if len(q.arrived) == 0 {
		s.firstSend[queue] = time.Now()
	}
	number, _ := strconv.Atoi(body) // wantMoved reports another body.
	q.arrived = append(q.arrived, number)
}

func (s *simulation) receive(q *simulatedQueue) (batch []object) {
	q.receives++
	if q.received == q.total || (s.isEmpty != nil && s.isEmpty(q.receives)) {
		s.wait(time.Second)
		return nil
	}

	for len(batch) < 10 && q.received < q.total {
		batch = append(batch, stubMessage(fmt.Sprint(q.received), object{"MessageGroupId": "g"}))
		q.received++
	}
	return batch
}

// wait unlocks s.mu for a time.
func (s *simulation) wait(d time.Duration) {
	s.busy++
	s.mostBusy = max(s.mostBusy, s.busy)
	s.mu.Unlock()
	testcheck.Sleep(d)
	s.mu.Lock()
	s.busy--
}

// wantMoved checks that each message has arrived once, and those of FIFO queues in order.
func (s *simulation) wantMoved(t *testing.T) {
	t.Helper()
	for name, q := range s.queues {
		var want []int
		for i := range q.total {
			want = append(want, i)
		}
		if !s.plan.Find(name).FIFO {
			slices.Sort(q.arrived)
		}
		if !slices.Equal(q.arrived, want) || q.deleted != q.total {
			t.Errorf("%s: %d of %d messages are deleted, and these have arrived: %v", name, q.deleted, q.total, q.arrived)
		}
	}
}

func TestQueuesMoveSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took := map[int]time.Duration{}
		for _, queues := range []int{1, 300} {
			s := newSimulation()
			for i := range queues {
				s.add(fmt.Sprint("q", i), 10, "")
			}

			var err error
			took[queues], err = s.run(t.Context())
			testcheck.Must(t, err)
			s.wantMoved(t)
			wantSame(t, "the most requests at a time", s.mostBusy, min(queues, maxMoves))
		}
		wantSame(t, "the time for 300 queues", took[300], 5*took[1])
	})
}

func TestLargeQueuesShareTheExtraWorkers(t *testing.T) {
	for queues, want := range map[int]int{1: maxWorkers, 4: 4 + maxExtraWorkers} {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulation()
			for i := range queues {
				s.add(fmt.Sprint("q", i), 200, "")
			}

			_, err := s.run(t.Context())
			testcheck.Must(t, err)
			s.wantMoved(t)
			wantSame(t, "the most requests at a time", s.mostBusy, want)
		})
	}
}

func TestEmptyReceivesDoNotEndAMove(t *testing.T) {
	for name, c := range map[string]struct {
		isEmpty func(receive int) bool
		within  time.Duration
	}{
		"one":             {func(receive int) bool { return receive == 3 }, 4 * time.Second},
		"several":         {func(receive int) bool { return receive < 8 }, 20 * time.Second},
		"again and again": {func(receive int) bool { return receive%9 != 0 }, 5 * time.Minute}, // This takes more than countsLag.
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulation()
				s.isEmpty = c.isEmpty
				s.add("q", 100, "")
				s.add("q.fifo", 100, "")

				if took, err := s.run(t.Context()); err != nil || took > c.within {
					t.Errorf("got the error %v after %v, want none within %v", err, took, c.within)
				}
				s.wantMoved(t)
			})
		})
	}
}

func TestDeadLetterQueuesMoveAfterTheirSources(t *testing.T) {
	policies := [][2]string{{"small", "dead"}, {"large", "dead"}, {"dead", "last"}, {"direct", "last"}, {"last", ""}, {"a", "b"}, {"b", "a"}}
	testcheck.InBothOrders(t, policies, func(t *testing.T, policies [][2]string) {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulation()
			s.isEmpty = func(receive int) bool { return receive == 2 || receive == 3 }
			for _, policy := range policies {
				s.add(policy[0], 1, policy[1])
			}
			s.queues["large"].total = 100

			_, err := s.run(t.Context())
			testcheck.Must(t, err)
			s.wantMoved(t)
			for _, policy := range policies {
				source, dead := policy[0], policy[1]
				if len(dead) > 1 && s.firstSend[dead].Before(s.lastUse[source]) { // The cycle has no order.
					t.Errorf("%s began to move before the last receive from %s", dead, source)
				}
			}
		})
	})
}

func TestInterruptionFinishesEveryBatchAndStartsNoQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation()
		for i := range maxMoves + 5 {
			s.add(fmt.Sprintf("q%d.fifo", i), 20, "")
		}
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(sendTime/2, interrupt)

		_, err := s.run(ctx)
		wantSame(t, "the error", err.Error(), errInterrupted.Error())
		wantSame(t, "the queues that have begun", len(s.firstSend), maxMoves)
		for name, q := range s.queues {
			if q.received != q.deleted || q.received != len(q.arrived) || q.received > 10 {
				t.Errorf("%s: got %+v, want at most one batch, and that finished", name, *q)
			}
		}

		_, err = s.run(t.Context())
		testcheck.Must(t, err)
		s.wantMoved(t)
	})
}
