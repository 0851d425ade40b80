package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/partition/meter/prom"
	"sqsgate/topicd"
)

const (
	// testSpeed is the write speed and the burst of a partition, and large a message that takes about
	// a second of it. They are a sixteenth of 1 MiB/s and 1 MB, which keeps the tests cheap.
	testSpeed      = 64 << 10
	large          = 62_500
	requestTimeout = 10 * time.Second
)

// rig is a topic with a write quota. It records the results of its sends.
type rig struct {
	t       *testing.T
	topics  Ydb_Topic_V1.TopicServiceClient
	control *topicd.Control

	mu   sync.Mutex
	sent []outcome
}

type outcome struct {
	Result
	name string
	took time.Duration
}

// withRig runs test in virtual time, and then checks the log against the results.
func withRig(t *testing.T, enforce bool, partitions, maxPartitions int64, test func(*rig, *Pool)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, control: topicd.NewControl()}
		r.topics = embedded(t, topicd.Options{Control: r.control, EnforceQuota: enforce}, "/local/other", 1)
		settings := &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions}
		if maxPartitions > partitions {
			settings.MaxActivePartitions = maxPartitions
			settings.AutoPartitioningSettings = &Ydb_Topic.AutoPartitioningSettings{
				Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
				PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
					StabilizationWindow: durationpb.New(30 * time.Second), UpUtilizationPercent: 90, DownUtilizationPercent: 20,
				},
			}
		}
		response, err := r.topics.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: standard.Path, PartitioningSettings: settings,
			PartitionWriteSpeedBytesPerSecond: testSpeed, PartitionWriteBurstBytes: testSpeed,
		})
		if err := ydb.Operation(response.GetOperation(), err, nil); err != nil {
			t.Fatal(err)
		}
		test(r, r.pool(Options{}))
		testcheck.Sleep(time.Minute) // lets all pending writes finish
		r.audit()
	})
}

func (r *rig) pool(o Options) *Pool {
	o.Topics = r.topics
	o.Metrics = prom.New(nil)
	p, err := New(o)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { closePool(r.t, p) })
	return p
}

// send writes one batch with a message of size bytes for each group.
func (r *rig) send(p *Pool, size int, groups ...string) []outcome {
	r.mu.Lock()
	first := len(r.sent)
	r.sent = append(r.sent, make([]outcome, len(groups))...)
	r.mu.Unlock()
	var batch []Message
	for i, group := range groups {
		// Concurrent sends arrive in any order. If their sizes differed, so would the measured rate.
		name := fmt.Sprint(first+i, " ")
		batch = append(batch, message(group, name+strings.Repeat("x", max(0, size-len(name)))))
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), requestTimeout)
	defer cancel()
	began := time.Now()
	var out []outcome
	for i, result := range p.Write(ctx, standard, batch) {
		out = append(out, outcome{result, fmt.Sprint(first + i), time.Since(began)})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	copy(r.sent[first:], out)
	return out
}

// mustSend writes a message that has to be stored within the limit.
func (r *rig) mustSend(p *Pool, size int, limit time.Duration) {
	r.t.Helper()
	if o := r.send(p, size, "g")[0]; o.Err != nil || o.took > limit {
		r.t.Errorf("a send took %v, want at most %v: %v", o.took, limit, o.Err)
	}
}

// offer starts n sends without a group, one every gap, and waits for them.
func (r *rig) offer(p *Pool, n, size int, gap time.Duration) {
	var senders sync.WaitGroup
	for range n {
		senders.Go(func() { r.send(p, size, "") })
		if gap > 0 {
			testcheck.Sleep(gap)
		}
	}
	senders.Wait()
}

// tally counts the results so far; slowest is the longest wait for a rejection.
func (r *rig) tally() (stored, throttled, failed int, slowest time.Duration) {
	for _, o := range r.sent {
		switch {
		case o.Err == nil:
			stored++
		case errors.Is(o.Err, ErrThrottled):
			throttled++
			slowest = max(slowest, o.took)
		default:
			failed++
		}
	}
	r.t.Logf("%d stored, %d throttled within %v, %d failed", stored, throttled, slowest, failed)
	return stored, throttled, failed, slowest
}

func (r *rig) partitions() []Info {
	m, err := r.pool(Options{}).Map(r.t.Context(), standard.Path)
	if err != nil {
		r.t.Fatal(err)
	}
	return m.All()
}

// log counts the copies of each message by its name.
func (r *rig) log() map[string]int {
	copies := map[string]int{}
	for _, info := range r.partitions() {
		for _, body := range contents(r.t, r.topics, info.ID) {
			name, _, _ := strings.Cut(body, " ")
			copies[name]++
		}
	}
	return copies
}

func (r *rig) audit() {
	copies := r.log()
	for _, o := range r.sent {
		if n := copies[o.name]; n > 1 || o.Err == nil && n == 0 || errors.Is(o.Err, ErrThrottled) && n > 0 {
			r.t.Errorf("message %s is stored %d times, and its result is %v", o.name, n, o.Err)
		}
	}
}

func TestBurstIsThrottledEarly(t *testing.T) {
	withRig(t, true, 1, 1, func(r *rig, p *Pool) {
		r.offer(p, 24, large, 0)
		if stored, _, failed, slowest := r.tally(); stored < 8 || failed > 0 || slowest > time.Second {
			r.t.Error("want at least 8 stored and the rest throttled within a second")
		}
		r.mustSend(p, large, time.Second)
	})
}

func TestUnenforcedQuotaThrottlesNothing(t *testing.T) {
	withRig(t, false, 1, 1, func(r *rig, p *Pool) {
		defer r.control.Intercept(func(m topicd.Passing) topicd.Fault {
			if m.Method == "StreamWrite" && m.Direction == topicd.FromServer {
				return topicd.Fault{Delay: 5 * time.Millisecond}
			}
			return topicd.Fault{}
		})()
		began := time.Now()
		r.offer(p, 100, large, 0)
		if stored, _, _, _ := r.tally(); stored != 100 || time.Since(began) > 200*time.Millisecond {
			r.t.Errorf("100 times the described speed took %v", time.Since(began))
		}
	})
}

// Gateways that share a partition each get a part of its quota, which they can only learn by measuring.
func TestSharedQuota(t *testing.T) {
	for _, size := range []int{large, 2000} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			withRig(t, true, 1, 1, func(r *rig, _ *Pool) {
				const seconds = 20
				perSecond := testSpeed / (size + messageOverhead)
				var gateways sync.WaitGroup
				for range 4 {
					p := r.pool(Options{})
					gateways.Go(func() { r.offer(p, 2*seconds*perSecond, size, time.Second/time.Duration(2*perSecond)) })
				}
				gateways.Wait()
				if stored, _, failed, _ := r.tally(); stored < seconds*perSecond || failed > 0 {
					r.t.Errorf("want the quota used up, %d messages, and no timeout", seconds*perSecond)
				}
			})
		})
	}
}

// A server may be slow without reporting a wait for its quota.
func TestSlowServerIsMeasured(t *testing.T) {
	withRig(t, false, 1, 1, func(r *rig, p *Pool) {
		defer r.control.Intercept(func(m topicd.Passing) topicd.Fault {
			if w, ok := m.Message.(*Ydb_Topic.StreamWriteMessage_FromClient); ok && w.GetWriteRequest() != nil {
				return topicd.Fault{Delay: time.Second}
			}
			return topicd.Fault{}
		})()
		r.offer(p, 24, large, 0)
		if stored, _, failed, slowest := r.tally(); stored < 6 || failed > 0 || slowest > 3*time.Second {
			r.t.Error("want at least 6 stored and the rest throttled within 3 s")
		}
	})
}

func TestThrottledPartitionSplits(t *testing.T) {
	for _, size := range []int{2000, large} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			withRig(t, true, 1, 2, func(r *rig, p *Pool) {
				perSecond := 3 * testSpeed / size
				r.offer(p, 40*perSecond, size, time.Second/time.Duration(perSecond))
				if _, throttled, failed, _ := r.tally(); throttled == 0 || failed > 0 {
					r.t.Error("want sends throttled and no timeout")
				}
				if n := len(r.partitions()); n != 3 {
					r.t.Errorf("the topic has %d partitions, want a parent and two children", n)
				}
			})
		})
	}
}

// A split needs several producers, so they are all used even if each message spans a full rotation over
// them.
func TestLargeMessagesUseSeveralProducers(t *testing.T) {
	w := &writer{inUse: []*producer{{}, {}}}
	if first := w.spread(2 * spreadBytes); first == w.spread(2*spreadBytes) {
		t.Error("two large messages went to one producer")
	}
}

func TestBusyPartitionIsAvoided(t *testing.T) {
	withRig(t, true, 4, 4, func(r *rig, p *Pool) {
		m, err := p.Map(r.t.Context(), standard.Path)
		if err != nil {
			r.t.Fatal(err)
		}
		groups := map[int64]string{}
		for i := range 100 {
			id, _ := m.ForGroup(fmt.Sprint(i))
			groups[id] = fmt.Sprint(i)
		}
		var senders sync.WaitGroup
		for range 24 {
			for id := range int64(3) {
				senders.Go(func() { r.send(p, large, groups[id]) })
			}
		}
		testcheck.Sleep(time.Second)
		for range 4 {
			if o := r.send(p, 100, "")[0]; o.Err != nil || o.Partition != 3 {
				r.t.Errorf("a message without a group has %+v, want partition 3", o.Result)
			}
		}
		// A small entry would fit where the large one before it does not.
		ctx, cancel := context.WithTimeout(r.t.Context(), requestTimeout)
		defer cancel()
		got := p.Write(ctx, standard, []Message{message(groups[0], strings.Repeat("x", 4*large)), message(groups[3], "b"), message(groups[0], "c")})
		if !errors.Is(got[0].Err, ErrThrottled) || got[1].Err != nil || !errors.Is(got[2].Err, ErrThrottled) {
			r.t.Errorf("a batch over a busy and an idle partition has %+v", got)
		}
		senders.Wait()
	})
}

func TestOverloadedServer(t *testing.T) {
	faults := map[string]func(*topicd.Control) func(){
		"writes": func(c *topicd.Control) func() { return c.ThrottleWrites(standard.Path, 0) },
		"init":   func(c *topicd.Control) func() { return reject(c, "StreamWrite", Ydb.StatusIds_OVERLOADED) },
		"describe": func(c *topicd.Control) func() {
			return reject(c, "DescribeTopic", Ydb.StatusIds_OVERLOADED)
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			withRig(t, true, 1, 1, func(r *rig, p *Pool) {
				end := fault(r.control)
				r.offer(p, 60, 4000, 200*time.Millisecond)
				if _, throttled, _, slowest := r.tally(); throttled != 60 || slowest > 3*time.Second {
					r.t.Error("want all throttled within 3 s")
				}
				end()
				r.mustSend(p, 100, time.Second)
			})
		})
	}
}

// reject ends every call of the method with a status.
func reject(c *topicd.Control, method string, code Ydb.StatusIds_StatusCode) (end func()) {
	return c.Intercept(func(m topicd.Passing) topicd.Fault {
		if m.Method == method {
			return topicd.Fault{Status: code}
		}
		return topicd.Fault{}
	})
}

// A partition that was split responds with OVERLOADED too, and the map may be stale.
func TestInactivePartitionIsNoOverload(t *testing.T) {
	withRig(t, true, 1, 2, func(r *rig, p *Pool) {
		r.mustSend(p, 100, 0)
		r.control.StaleMaps(4 * time.Second)
		if err := r.control.Split(standard.Path, 0); err != nil {
			r.t.Fatal(err)
		}
		r.mustSend(p, 100, 6*time.Second)
	})
}

func TestOutageIsNotThrottling(t *testing.T) {
	withRig(t, true, 1, 1, func(r *rig, p *Pool) {
		r.offer(p, 4, large, 0)
		end := reject(r.control, "StreamWrite", Ydb.StatusIds_UNAVAILABLE)
		r.control.KillSessions(standard.Path)
		r.offer(p, 24, large, 100*time.Millisecond)
		for _, o := range r.sent[4:] {
			if !errors.Is(o.Err, ErrUnavailable) || !strings.Contains(o.Err.Error(), "UNAVAILABLE") {
				r.t.Errorf("in an outage: %v", o.Err)
			}
		}
		end()
		r.offer(p, 6, large, 0)
		testcheck.Sleep(time.Minute)
		if stored, _, _, _ := r.tally(); stored != 10 || len(r.log()) != 10 {
			r.t.Errorf("the log has %d messages, want the 4 before and the 6 after the outage", len(r.log()))
		}
	})
}

func TestMovesPassAnOverloadedPartition(t *testing.T) {
	withRig(t, true, 1, 1, func(r *rig, p *Pool) {
		var senders sync.WaitGroup
		senders.Go(func() { r.offer(p, 100, large, 300*time.Millisecond) })
		testcheck.Sleep(5 * time.Second)
		var moves []Numbered
		for i := range int64(16) {
			body := fmt.Sprint("move", i, " ", strings.Repeat("x", large/4))
			moves = append(moves, Numbered{Number: i + 1, Key: "k", Record: codec.Record{Codec: codec.Raw, Data: []byte(body)}})
		}
		s := p.Sequence(standard.Path, "moves")
		defer s.Close()
		ctx, cancel := context.WithTimeout(r.t.Context(), 18*time.Second)
		defer cancel()
		if err := s.Write(ctx, moves); err != nil {
			r.t.Error(err)
		}
		senders.Wait()
		copies := r.log()
		if slices.ContainsFunc(moves, func(m Numbered) bool { return copies[fmt.Sprint("move", m.Number-1)] != 1 }) {
			r.t.Errorf("the log has %v", copies)
		}
		if _, _, failed, _ := r.tally(); failed > 0 {
			r.t.Error("sends timed out")
		}
	})
}

func TestFullStorageIsNoOverload(t *testing.T) {
	for text, want := range map[string]bool{"Disk is full": false, "database size exceeded": false, "Throughput limit exceeded": true} {
		if got := overloaded(&ydb.Error{Code: Ydb.StatusIds_OVERLOADED, Issues: text}); got != want {
			t.Errorf("%q: overloaded is %v", text, got)
		}
	}
}
