package mixed_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
)

var librarySeeds = flag.Int("library.seeds", 4, "number of seeds of TestLibraryUnderRandomFaults")

const randomRunTime = 60 * time.Second

// randomMessage is one message of TestLibraryUnderRandomFaults. Its body begins with its group and its index there.
type randomMessage struct {
	// chain is shared by the messages of a group that must not be stored without their predecessors: those of one call of
	// Write, and the asynchronous ones between two calls of Resume. afterAsync is the chain of the latter that a message
	// of Write must not overtake.
	chain, afterAsync int
	err               error
	reports           int
}

// randomCaller is one goroutine with groups of its own.
type randomCaller struct {
	t        *testing.T
	w        *topicclient.Writer
	rand     *rand.Rand
	name     string
	groups   map[string][]*randomMessage
	chains   int
	epoch    int            // the chain of asynchronous messages
	reported map[string]int // used only by the writer's callbacks
}

func (c *randomCaller) newMessage(chain int) (topicclient.Message, *randomMessage, int) {
	group := fmt.Sprint(c.name, "-", c.rand.IntN(12))
	index := len(c.groups[group])
	record := &randomMessage{chain: chain, afterAsync: c.epoch}
	c.groups[group] = append(c.groups[group], record)
	return event(group, fmt.Sprint(group, " ", index, " ", strings.Repeat(".", c.rand.IntN(8000)))), record, index
}

func (c *randomCaller) deadline() (context.Context, context.CancelFunc) {
	choices := []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, 2 * time.Second, 8 * time.Second}
	return context.WithTimeout(c.t.Context(), choices[c.rand.IntN(len(choices))])
}

func (c *randomCaller) write() {
	c.chains++
	var messages []topicclient.Message
	var records []*randomMessage
	for range 1 << c.rand.IntN(7) {
		m, record, _ := c.newMessage(c.chains)
		messages = append(messages, m)
		records = append(records, record)
	}

	ctx, cancel := c.deadline()
	defer cancel()
	err := c.w.Write(ctx, messages...)
	for _, record := range records {
		record.err = err
		record.reports++
	}
}

func (c *randomCaller) writeAsync() {
	m, record, index := c.newMessage(c.epoch)
	write := c.w.WriteAsync
	if c.rand.IntN(4) == 0 {
		write = c.w.TryWriteAsync
	}

	ctx, cancel := c.deadline()
	defer cancel()
	err := write(ctx, m, func(err error) {
		if index < c.reported[m.GroupID] {
			c.t.Errorf("message %d of %s has its result after message %d", index, m.GroupID, c.reported[m.GroupID])
		}
		c.reported[m.GroupID] = index
		record.err = err
		record.reports++
	})
	if err != nil { // The caller has noticed, so the group may continue.
		c.chains++
		*record = randomMessage{chain: c.chains, err: err, reports: record.reports + 1}
	}
}

func (c *randomCaller) flushAndResume() {
	if c.w.Flush(c.t.Context()) != nil {
		c.w.Resume()
		c.chains++
		c.epoch = c.chains
	}
}

// run writes until the time is up. Only one caller may write asynchronously, because it calls Resume.
func (c *randomCaller) run(async bool) {
	for began := time.Now(); time.Since(began) < randomRunTime; testcheck.Sleep(time.Duration(1+c.rand.IntN(300)) * time.Millisecond) {
		switch choice := c.rand.IntN(20); {
		case !async, choice < 2:
			c.write()
		case choice < 4:
			c.flushAndResume()
		default:
			for range c.rand.IntN(60) {
				c.writeAsync()
			}
		}
	}
}

// check compares the results of a group's messages with the indexes that are stored, in their order.
func (c *randomCaller) check(group string, stored []int) {
	isStored := map[int]bool{}
	for i, index := range stored {
		if i > 0 && index <= stored[i-1] {
			c.t.Errorf("%s: message %d is stored after message %d", group, index, stored[i-1])
		}
		isStored[index] = true
	}

	broken := map[int]bool{} // by chain
	for index, m := range c.groups[group] {
		switch {
		case m.reports != 1:
			c.t.Errorf("%s: message %d has had %d results", group, index, m.reports)
		case m.err == nil && !isStored[index]:
			c.t.Errorf("%s: message %d has succeeded, but is not stored", group, index)
		case errors.Is(m.err, topicclient.ErrNotWritten) && isStored[index]:
			c.t.Errorf("%s: message %d is stored, despite %v", group, index, m.err)
		case isStored[index] && (broken[m.chain] || broken[m.afterAsync]):
			c.t.Errorf("%s: message %d is stored without a predecessor", group, index)
		}
		broken[m.chain] = broken[m.chain] || !isStored[index]
	}
}

// injectFault applies one random fault, and lets it last for a while.
func (l library) injectFault(r *rand.Rand, network *network) {
	undo := func() {}
	switch r.IntN(8) {
	case 0:
		undo = network.cut()
	case 1:
		undo = l.Control.Intercept(teststack.DropAcks(libraryTopic))
	case 2:
		undo = l.Control.Intercept(dropWrites)
	case 3:
		undo = l.Control.RejectWrite(libraryTopic)
	case 4:
		undo = l.Control.ThrottleWrites(libraryTopic, time.Second)
	case 5:
		l.Control.Fail("StreamWrite", 2, Ydb.StatusIds_UNAUTHORIZED)
		l.Control.KillSessions(libraryTopic)
	}

	testcheck.Sleep(time.Duration(r.IntN(7000)) * time.Millisecond)
	if r.IntN(4) == 0 {
		_ = l.Control.Split(libraryTopic, r.Int64N(int64(2*l.activePartitions()-1))) // The partition may be inactive.
	}
	l.Control.KillSessions(libraryTopic)
	undo()
}

// storedIndexes returns the messages of each group.
func (l library) storedIndexes() map[string][]int {
	stored := map[string][]int{}
	for _, body := range l.storedBodies(libraryTopic) {
		fields := strings.SplitN(body, " ", 3)
		index, err := strconv.Atoi(fields[1])
		testcheck.Must(l.T, err)
		stored[fields[0]] = append(stored[fields[0]], index)
	}
	return stored
}

// Both kinds of write overload a queue, with deadlines, splits, outages and too few sessions. The seed determines the
// choices, but not how the goroutines interleave.
func TestLibraryUnderRandomFaults(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for seed := range uint64(*librarySeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			opts := teststack.WithQuotas(0)
			opts.Profile = libraryProfiles[seed%3]
			runLibrary(t, opts, topicclient.Uncompressed, object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(librarySpeed)}, func(t *testing.T, l library) {
				runRandomCallers(t, l, seed)
			})
		})
	}
}

func runRandomCallers(t *testing.T, l library, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	db, network := l.openOverNetwork()
	defer closeSDK(t, db)
	w := l.openWriter(topicclient.WriterOptions{Driver: db, BufferBytes: 512 << 10, MaxSessions: []int{64, 2}[seed%2]})

	var running sync.WaitGroup
	var callers []*randomCaller
	for i := range uint64(5) {
		c := &randomCaller{t: t, w: w, rand: rand.New(rand.NewPCG(seed, i+1)), name: fmt.Sprint(i), groups: map[string][]*randomMessage{}, reported: map[string]int{}}
		callers = append(callers, c)
		running.Go(func() { c.run(i == 0) })
	}
	for began := time.Now(); time.Since(began) < randomRunTime; testcheck.Sleep(time.Duration(r.IntN(8000)) * time.Millisecond) {
		l.injectFault(r, network)
	}
	running.Wait()
	for range 100 {
		callers[0].writeAsync()
	}
	_ = w.Close(l.within(time.Duration(r.IntN(2000)) * time.Millisecond)) // Each message has its own result.
	testcheck.Elapse(time.Minute)

	stored := l.storedIndexes()
	for _, c := range callers {
		for group := range c.groups {
			c.check(group, stored[group])
		}
	}
	stats := w.Stats()
	t.Logf("%d partitions: %+v", l.activePartitions(), stats)
	if stats.Written < 300 || stats.NotWritten == 0 || stats.BufferedBytes != 0 || stats.Sessions != 0 {
		t.Errorf("got %+v, want progress, some failures, and nothing left", stats)
	}
}
