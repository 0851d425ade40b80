package topicclient_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

var readerSeeds = flag.Uint64("reader.seeds", 10, "number of seeds of TestReadersUnderRandomFaults")

// Readers join, leave and fail while partitions split. With odd seeds, they also crash and lose their sessions, which
// alone may repeat a message.
func TestReadersUnderRandomFaults(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var hits testfault.Hits
	for seed := range *readerSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			opts := topicd.Options{Profile: readerProfiles[seed%uint64(len(readerProfiles))], FS: slowDisk(20 * time.Millisecond), Latency: 5 * time.Millisecond}
			runEvents(t, opts, 2, func(t *testing.T, e events) {
				g := &readerGroup{
					events: e, random: rand.New(rand.NewPCG(seed, 0)), history: testfault.RecordEvents(t), hits: &hits, mayRepeat: seed%2 == 1,
					active: []int64{0, 1}, written: map[string]int{}, next: map[string]int{}, finished: map[[2]int64]bool{},
				}
				g.run()
			})
		})
	}
	hits.Require(t, "join", "leave", "crash", "outage", "split", "rebalance", "forced stop", "failure", "repetition")
}

// readerGroup is the readers of one consumer, and the record of what they have finished.
type readerGroup struct {
	events
	random    *rand.Rand
	history   *testfault.Events
	hits      *testfault.Hits
	mayRepeat bool
	members   []*groupMember
	active    []int64        // partitions
	written   map[string]int // messages, by message group

	mu       sync.Mutex
	next     map[string]int    // the first number that is not finished, by message group
	finished map[[2]int64]bool // by partition and offset
}

// groupMember is a process with a reader.
type groupMember struct {
	reader *topicclient.Reader
	stop   func()

	mu        sync.Mutex
	conns     []net.Conn
	downUntil time.Time
}

func (m *groupMember) dialed(conn net.Conn) (net.Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Now().Before(m.downUntil) {
		return nil, errors.Join(errors.New("the network is down"), conn.Close())
	}
	m.conns = append(m.conns, conn)
	return conn, nil
}

func (m *groupMember) disconnect(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.downUntil = time.Now().Add(d)
	for _, conn := range m.conns {
		_ = conn.Close() // It may be closed already.
	}
}

func (g *readerGroup) note(kind string, details ...any) {
	g.hits.Add(kind, 1)
	g.history.Notef("%s %v", kind, details)
}

func (g *readerGroup) run() {
	g.Control.OnCommit(g.checkCommit)
	w, err := topicclient.OpenWriter(g.t.Context(), topicclient.WriterOptions{Driver: g.db, Topic: eventsTopic})
	testcheck.Must(g.t, err)
	defer func() { testcheck.Must(g.t, w.Close(g.t.Context())) }()
	g.join()
	for range 40 {
		g.writeSome(w)
		g.disturb()
		testcheck.Sleep(time.Duration(g.random.IntN(1500)) * time.Millisecond)
	}

	g.join()
	testcheck.Eventually(g.t, 15*time.Minute, "all messages are finished", func() bool {
		testcheck.Sleep(time.Second)
		g.mu.Lock()
		defer g.mu.Unlock()
		return maps.Equal(g.next, g.written)
	})
	testcheck.Elapse(10 * time.Second)
	for len(g.members) > 0 {
		g.leave(0)
	}
	if !g.mayRepeat { // Otherwise, repetitions may be left.
		g.wantUnread(topicclient.ReaderOptions{})
	}
}

func (g *readerGroup) writeSome(w *topicclient.Writer) {
	messages := make([]topicclient.Message, g.random.IntN(40))
	for i := range messages {
		group := fmt.Sprint("g", g.random.IntN(12))
		messages[i] = topicclient.Message{GroupID: group, Body: []byte(strconv.Itoa(g.written[group]))}
		g.written[group]++
	}
	testcheck.Must(g.t, w.Write(g.within(time.Minute), messages...))
}

func (g *readerGroup) disturb() {
	kinds := 6
	if g.mayRepeat {
		kinds = 9
	}
	member := g.random.IntN(max(1, len(g.members)))
	switch kind := g.random.IntN(kinds); {
	case kind <= 1 || len(g.members) == 0:
		g.join()
	case kind <= 3:
		g.leave(member)
	case kind == 4:
		i := g.random.IntN(len(g.active))
		g.note("split", g.active[i])
		g.split(g.active[i])
		firstChild := slices.Max(g.active) + 1
		g.active = append(slices.Delete(g.active, i, i+1), firstChild, firstChild+1)
	case kind == 5:
		g.note("rebalance")
		testcheck.Must(g.t, g.Control.Rebalance(eventsTopic, "analytics"))
	case kind == 6:
		g.note("crash", member)
		g.members[member].disconnect(day)
		g.leave(member)
	case kind == 7:
		g.note("outage")
		for _, m := range g.members {
			m.disconnect(time.Duration(g.random.IntN(5000)) * time.Millisecond)
		}
	default:
		g.note("forced stop")
		testcheck.Must(g.t, g.Control.RestartBalancer(eventsTopic, "analytics"))
	}
}

func (g *readerGroup) join() {
	m := &groupMember{}
	m.reader = g.open(topicclient.ReaderOptions{Driver: g.connect(m.dialed), BufferBytes: []int64{0, 3000, 20_000}[g.random.IntN(3)]})
	batch := topicclient.BatchOptions{MaxMessages: 1 + g.random.IntN(8), MaxWait: time.Duration(g.random.IntN(2)) * time.Second}
	parallel := g.random.IntN(2) == 0
	g.note("join", len(g.members), batch, parallel)
	g.members = append(g.members, m)
	if parallel {
		m.stop = g.consume(m.reader, topicclient.ConsumeOptions{Handler: g.handle, Batch: batch})
		return
	}

	ctx, cancel := context.WithCancel(g.t.Context())
	var loop sync.WaitGroup
	loop.Go(func() {
		for ctx.Err() == nil {
			for messages, err := range m.reader.Batches(ctx, batch) {
				if err != nil && ctx.Err() == nil {
					g.t.Error(err)
					return
				}
				if err != nil || g.handle(ctx, messages) != nil {
					break
				}
			}
		}
	})
	m.stop = func() {
		cancel()
		loop.Wait()
	}
}

func (g *readerGroup) leave(member int) {
	g.note("leave", member)
	m := g.members[member]
	g.members = slices.Delete(g.members, member, member+1)
	m.stop()
	g.close(m.reader)
}

// handle checks that a batch skips no message of a group. It then takes some time, and finishes the batch or fails.
func (g *readerGroup) handle(_ context.Context, batch []topicclient.Received) error {
	g.mu.Lock()
	next := map[string]int{}
	for _, m := range batch {
		number, _ := strconv.Atoi(string(m.Body))
		want, seen := next[m.GroupID]
		if !seen {
			want = g.next[m.GroupID]
		}
		if number < g.next[m.GroupID] {
			g.hits.Add("repetition", 1)
		}
		if number > want || (number < want && (seen || !g.mayRepeat)) {
			g.t.Errorf("got message %d of group %s from partition %d, want %d", number, m.GroupID, m.Partition, want)
		}
		next[m.GroupID] = number + 1
	}
	g.mu.Unlock()

	testcheck.Sleep(rand.N(400 * time.Millisecond))
	if rand.N(6) == 0 {
		g.note("failure", batch[0].Partition, batch[0].Offset)
		return errSinkDown
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range batch {
		g.finished[[2]int64{m.Partition, m.Offset}] = true
		g.next[m.GroupID] = max(g.next[m.GroupID], next[m.GroupID])
	}
	return nil
}

func (g *readerGroup) checkCommit(c topicd.CommitEvent) {
	g.history.Notef("commit of partition %d from %d to %d", c.Partition, c.Old, c.New)
	g.mu.Lock()
	defer g.mu.Unlock()
	for offset := c.Old; offset < c.New; offset++ {
		if !g.finished[[2]int64{c.Partition, offset}] {
			g.t.Errorf("offset %d of partition %d is committed, but not finished", offset, c.Partition)
		}
	}
}
