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
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	topicapi "sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

var readerSeeds = flag.Int("reader.seeds", 12, "number of seeds of TestReadersUnderRandomFaults")

const (
	groupBuffer = 64_000
	// healthyDelay is the longest wait of a message while no outage and no trouble of its partition or an ancestor explains it.
	healthyDelay = 15 * time.Second
)

// Readers join, leave and meet bad messages while partitions split and expire. The seed selects the profile, and more:
//   - Readers crash and lose their sessions, which alone may repeat a message.
//   - Some readers have one loop, and any batch can fail. Otherwise, up to three partitions with a backlog are slow,
//     failing or hanging, and must not delay the others.
//   - The sink stores its positions.
func TestReadersUnderRandomFaults(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var hits testfault.Hits
	profiles := append(topicd.Profiles(), "")
	for seed := range *readerSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			opts := topicd.Options{Profile: profiles[(seed+seed/24)%len(profiles)], Latency: 20 * time.Millisecond}
			runEvents(t, opts, 4, func(t *testing.T, e events) {
				g := &readerGroup{
					events: e, random: rand.New(rand.NewPCG(uint64(seed), 0)), history: testfault.RecordEvents(t), hits: &hits,
					mayRepeat: seed%2 == 1, hasLoops: seed/2%2 == 1, hasPositions: seed%3 == 0,
					active: []int64{0, 1, 2, 3}, written: map[string]int{}, next: map[string]int{}, finished: map[[2]int64]bool{},
					positions: map[int64]topicclient.Position{}, expired: map[int64]int64{}, parents: map[int64]int64{}, troubles: map[int64]trouble{},
				}
				g.run()
			})
		})
	}
	hits.Require(t, "join", "leave", "deploy", "crash", "outage", "split", "expiry", "rebalance", "forced stop", "failure", "repetition",
		"bad message", "slow", "failing", "hanging", "hold")
}

// readerGroup is the readers of one consumer, and the record of what they have finished.
type readerGroup struct {
	events
	random  *rand.Rand
	history *testfault.Events
	hits    *testfault.Hits

	mayRepeat, hasLoops, hasPositions bool

	members []*groupMember
	active  []int64        // partitions
	written map[string]int // messages, by message group
	bytes   int            // of all written bodies
	moves   int            // disturbances that can make a reader drop its buffer

	mu        sync.Mutex
	next      map[string]int    // the first number that is not finished, by message group
	finished  map[[2]int64]bool // by partition and offset
	positions map[int64]topicclient.Position
	expired   map[int64]int64 // the first offset that has not expired, by partition
	parents   map[int64]int64
	troubles  map[int64]trouble
	calmAt    time.Time // when the last disturbance that may delay all partitions has ended
}

// trouble is what the handler does with a partition for some time.
type trouble struct {
	kind  string
	until time.Time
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
	g.Control.OnReadSession(func(s topicd.ReadSessionEvent) { g.hits.Add("hold", len(s.Partitions)) })
	sent := g.downloads()
	w, err := topicclient.OpenWriter(g.t.Context(), topicclient.WriterOptions{Driver: g.db, Topic: eventsTopic})
	testcheck.Must(g.t, err)
	defer func() { testcheck.Must(g.t, w.Close(g.t.Context())) }()
	g.join()
	for round := range 30 {
		if !g.hasLoops && round%10 == 1 {
			g.troubleOne()
		}
		g.writeSome(w)
		g.disturb()
		testcheck.Sleep(time.Duration(g.random.IntN(1500)) * time.Millisecond)
		if round%5 == 4 {
			g.writeSome(w)
			testcheck.Sleep(healthyDelay)
		}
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
		g.wantUnread(topicclient.ReaderOptions{KeepUnread: time.Hour})
	}
	if limit := 2*g.bytes + g.moves*groupBuffer/4; sent.Load() > int64(limit) {
		g.t.Errorf("%d bytes were downloaded for %d written ones and %d moves", sent.Load(), g.bytes, g.moves)
	}
}

// troubleOne gives a partition a backlog of twice the buffer, with which the handler then has trouble.
func (g *readerGroup) troubleOne() {
	partition := g.active[g.random.IntN(len(g.active))]
	kind := []string{"slow", "failing", "hanging"}[g.random.IntN(3)]
	g.note(kind, partition)
	g.locked(func() { g.troubles[partition] = trouble{kind, time.Now().Add(90 * time.Second)} })

	group := fmt.Sprint("backlog", len(g.written))
	var records []codec.Record
	for range 2 * groupBuffer / 2000 {
		records = append(records, codec.WithDefaultGroup(codec.Record{Codec: codec.Raw, Data: g.nextBody(group, strings.Repeat("x", 2000))}, group))
	}
	testserver.Write(g.t, g.Conn, eventsTopic, partition, "", records...)
}

// nextBody returns the group's next number, followed by a text.
func (g *readerGroup) nextBody(group, text string) []byte {
	body := fmt.Append(nil, g.written[group], " ", text)
	g.written[group]++
	g.bytes += len(body)
	return body
}

func (g *readerGroup) locked(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
}

// excuse permits any delay during a disturbance, and for some time afterwards.
func (g *readerGroup) excuse(after time.Duration, disturb func()) {
	var earlier time.Time
	g.locked(func() {
		earlier = g.calmAt
		g.calmAt = time.Now().Add(day)
	})
	disturb()
	g.locked(func() { g.calmAt = time.Now().Add(max(after, time.Until(earlier))) })
}

func (g *readerGroup) writeSome(w *topicclient.Writer) {
	messages := make([]topicclient.Message, g.random.IntN(40))
	for i := range messages {
		group := fmt.Sprint("g", g.random.IntN(12))
		text := "good"
		if g.random.IntN(50) == 0 {
			text = "bad"
		}
		messages[i] = topicclient.Message{GroupID: group, Body: g.nextBody(group, text)}
	}
	testcheck.Must(g.t, w.Write(g.within(time.Minute), messages...))
}

func (g *readerGroup) disturb() {
	kinds := 8
	if g.mayRepeat {
		kinds = 11
	}
	g.moves++
	member := g.random.IntN(len(g.members))
	switch kind := g.random.IntN(kinds); {
	case kind == 0:
		g.join()
	case kind == 1 && len(g.members) > 1:
		g.leave(member)
	case kind <= 3:
		g.note("deploy")
		g.join()
		g.leave(member)
	case kind <= 5:
		g.splitOne()
	case kind == 6 && g.random.IntN(3) == 0:
		g.expire()
	case kind <= 7:
		g.note("rebalance")
		testcheck.Must(g.t, g.Control.Rebalance(eventsTopic, "analytics"))
	case kind == 8:
		g.note("crash", member)
		g.members[member].disconnect(day)
		g.leave(member)
		g.join()
	case kind == 9:
		g.note("outage")
		g.excuse(8*time.Second, func() {
			for _, m := range g.members {
				m.disconnect(time.Duration(g.random.IntN(5000)) * time.Millisecond)
			}
		})
	default:
		g.note("forced stop")
		testcheck.Must(g.t, g.Control.RestartBalancer(eventsTopic, "analytics"))
	}
}

// splitOne prefers the newest partitions, so that there are several generations.
func (g *readerGroup) splitOne() {
	i := max(g.random.IntN(len(g.active)), g.random.IntN(len(g.active)))
	g.note("split", g.active[i])
	firstChild := slices.Max(g.active) + 1
	g.locked(func() {
		g.parents[firstChild] = g.active[i]
		g.parents[firstChild+1] = g.active[i]
	})
	g.split(g.active[i])
	g.active = append(slices.Delete(g.active, i, i+1), firstChild, firstChild+1)
}

// expire removes all messages. Readers may still deliver those that they have buffered.
func (g *readerGroup) expire() {
	g.note("expiry")
	d, err := topicapi.Describe(g.t.Context(), g.Conn.Topics(), topicapi.DescribeRequest{Path: eventsTopic, Stats: true})
	testcheck.Must(g.t, err)
	g.locked(func() {
		for _, p := range d.Partitions {
			g.expired[p.ID] = p.End
		}
		maps.Copy(g.next, g.written)
	})
	testcheck.Must(g.t, g.Control.Expire(eventsTopic))
}

func (g *readerGroup) join() {
	m := &groupMember{}
	opts := topicclient.ReaderOptions{Driver: g.connect(m.dialed), BufferBytes: groupBuffer, KeepUnread: time.Hour}
	batch := topicclient.BatchOptions{MaxMessages: 1 + g.random.IntN(8), MaxWait: time.Duration(g.random.IntN(2)) * time.Second}
	if g.hasLoops {
		opts.BufferBytes = []int64{0, 600, 4000}[g.random.IntN(3)]
	}
	if g.hasPositions {
		opts.Positions = topicclient.Positions{Load: g.loadPosition, Store: g.storePosition}
	}
	m.reader = g.open(opts)
	parallel := !g.hasLoops || g.random.IntN(3) == 0
	g.note("join", len(g.members), batch, parallel)
	g.members = append(g.members, m)
	if parallel {
		m.stop = g.consume(m.reader, topicclient.ConsumeOptions{Handler: g.rejectBad, BadMessage: g.skipBad, Batch: batch})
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
	g.excuse(0, func() { // The reader keeps its partitions while a handler hangs.
		m.stop()
		g.close(m.reader)
	})
}

func (g *readerGroup) loadPosition(_ context.Context, p *topicclient.Position) error {
	if p.TopicID != "" {
		g.locked(func() { p.Next, p.WrittenAt = g.positions[p.Partition].Next, g.positions[p.Partition].WrittenAt })
	}
	return nil
}

func (g *readerGroup) storePosition(_ context.Context, from, to topicclient.Position) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.positions[to.Partition].Next != from.Next {
		return errSinkDown
	}
	g.positions[to.Partition] = to
	return nil
}

func isBad(m topicclient.Received) bool { return strings.HasSuffix(string(m.Body), "bad") }

func (g *readerGroup) rejectBad(ctx context.Context, batch []topicclient.Received) error {
	if slices.ContainsFunc(batch, isBad) {
		return errConstraint
	}
	return g.handle(ctx, batch)
}

func (g *readerGroup) skipBad(ctx context.Context, m topicclient.Received, _ error) error {
	g.note("bad message", m.Partition, m.Offset)
	if !isBad(m) {
		g.t.Errorf("offset %d of partition %d is not bad", m.Offset, m.Partition)
	}
	return g.handle(ctx, []topicclient.Received{m})
}

// handle checks a batch. It then takes some time, and finishes the batch or fails.
func (g *readerGroup) handle(ctx context.Context, batch []topicclient.Received) error {
	next := g.checkBatch(batch)
	if err := g.work(ctx, batch); err != nil {
		g.note("failure", batch[0].Partition, batch[0].Offset)
		return err
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range batch {
		g.finished[[2]int64{m.Partition, m.Offset}] = true
		g.next[m.GroupID] = max(g.next[m.GroupID], next[m.GroupID])
		if m.Offset >= g.positions[m.Partition].Next {
			g.positions[m.Partition] = topicclient.Position{Next: m.Offset + 1, WrittenAt: m.WrittenAt}
		}
	}
	return nil
}

func (g *readerGroup) work(ctx context.Context, batch []topicclient.Received) error {
	if g.hasLoops {
		testcheck.Sleep(rand.N(400 * time.Millisecond))
		if rand.N(4) == 0 {
			return errSinkDown
		}
		return nil
	}

	var now trouble
	g.locked(func() { now = g.troubles[batch[0].Partition] })
	work := rand.N(20 * time.Millisecond)
	switch left := time.Until(now.until); {
	case left <= 0:
	case now.kind == "failing":
		return errSinkDown
	case now.kind == "hanging":
		work = left
	default:
		work = time.Second * time.Duration(len(batch))
	}
	retry.Wait(ctx, work, nil)
	return ctx.Err()
}

// checkBatch checks that a batch is in time, and neither skips nor repeats a message of a group. It returns the groups'
// next numbers.
func (g *readerGroup) checkBatch(batch []topicclient.Received) (next map[string]int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	next = map[string]int{}
	for _, m := range batch {
		if m.Offset < g.expired[m.Partition] {
			continue
		}
		text, _, _ := strings.Cut(string(m.Body), " ")
		number, _ := strconv.Atoi(text)
		want, seen := next[m.GroupID]
		if !seen {
			want = g.next[m.GroupID]
		}
		if number < g.next[m.GroupID] {
			g.hits.Add("repetition", 1)
		}
		if number > want || (number < want && (seen || !g.mayRepeat || g.hasPositions)) {
			g.t.Errorf("got message %d of group %s from partition %d, want %d", number, m.GroupID, m.Partition, want)
		}
		next[m.GroupID] = number + 1

		delay := min(time.Since(m.WrittenAt), time.Since(g.calmAt))
		if delay > healthyDelay && number == want && !g.hasLoops && !g.troubled(m.Partition) {
			g.t.Errorf("offset %d of the healthy partition %d has waited %v", m.Offset, m.Partition, delay)
		}
	}
	return next
}

// troubled reports whether a partition or an ancestor has ever had trouble. The mutex is held.
func (g *readerGroup) troubled(partition int64) bool {
	parent, hasParent := g.parents[partition]
	return g.troubles[partition].kind != "" || (hasParent && g.troubled(parent))
}

func (g *readerGroup) checkCommit(c topicd.CommitEvent) {
	g.history.Notef("commit of partition %d from %d to %d", c.Partition, c.Old, c.New)
	g.mu.Lock()
	defer g.mu.Unlock()
	for offset := max(c.Old, g.expired[c.Partition]); offset < c.New; offset++ {
		if !g.finished[[2]int64{c.Partition, offset}] {
			g.t.Errorf("offset %d of partition %d is committed, but not finished", offset, c.Partition)
		}
	}
}
