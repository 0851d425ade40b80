package partition

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

// A partition has three lanes. Two of them each write one half of its key range.
const (
	lowerHalf = iota
	upperHalf
	// defaultGroupLane writes the group codec.NoProducerGroup. Stored data can have that group's messages in the other two
	// lanes, whose sequence numbers could make YDB skip an unwritten one.
	defaultGroupLane
)

// laneID identifies a lane: an idempotent producer for a part of a partition's messages.
type laneID struct {
	partition int64
	keys      span // the partition's whole key range
	index     int  // lowerHalf, upperHalf or defaultGroupLane
}

// middle returns the first key of the upper half of a key range.
func middle(keys span) position { return keys.part(upperHalf, 2).first }

// laneIndex returns which lane of a partition writes a message. keys is the partition's key range, and key is msg.key().
func laneIndex(keys span, msg *Numbered, key position) int {
	switch {
	case msg.Group == codec.NoProducerGroup:
		return defaultGroupLane
	case key.less(middle(keys)):
		return lowerHalf
	}
	return upperHalf
}

// laneOf returns the lane of an active partition that writes a message.
func (m *Map) laneOf(msg *Numbered) laneID {
	key := msg.key()
	k := m.rangeOf(key)
	keys := m.rangeAt(k)
	return laneID{m.targets[k], keys, laneIndex(keys, msg, key)}
}

// lanesOf returns the lanes that can have messages in a partition.
func (m *Map) lanesOf(partition int64) []laneID {
	keys := m.keys(partition)
	ids := []laneID{{partition, keys, lowerHalf}, {partition, keys, upperHalf}}
	if keys.contains(positionOf(GroupHash(codec.NoProducerGroup))) {
		ids = append(ids, laneID{partition, keys, defaultGroupLane})
	}
	return ids
}

// hasLane reports whether a lane's partition is active, and still has the lane's key range.
func (m *Map) hasLane(id laneID) bool {
	k := m.rangeOf(id.keys.first)
	return m.targets[k] == id.partition && m.rangeAt(k) == id.keys
}

// hashRange returns the range in which the hash of the lane's producer ID must lie.
func (id laneID) hashRange() span {
	if id.index == defaultGroupLane {
		return id.keys
	}
	return id.keys.part(id.index, 2)
}

// keys returns the key range of a partition in the map. An inactive partition keeps the range that it had while
// active.
func (m *Map) keys(id int64) span {
	if keys, active := m.span(id); active {
		return keys
	}
	info, _ := m.Info(id)
	keys := span{last: lastPosition()}
	keys.first, _ = boundPosition(info.From)
	if to, ok := boundPosition(info.To); ok && len(info.To) > 0 {
		keys.last = to.sub(position{lo: 1})
	}
	return keys
}

// prefix returns the lane's producer ID without the nonce. This is a stored format:
//
//	<producer>/<partition>/<first 32 bits of the cut, in hex>/<index>/<nonce>
//
// The cut, which is the first key of the upper half, is included because the ranges of a topic without
// autopartitioning change when it gains partitions. A lane that kept its ID would then skip messages
// that another lane failed to store.
func (id laneID) prefix(producer string) string {
	return fmt.Sprintf("%s%08x/%d/", lanePrefix(producer, id.partition), middle(id.keys).hi>>32, id.index)
}

func lanePrefix(producer string, partition int64) string {
	return producer + "/" + strconv.FormatInt(partition, 10) + "/"
}

// laneSuffix matches the end of a producer ID that Lanes uses: everything after the partition ID. See laneID.prefix.
var laneSuffix = regexp.MustCompile(`/[0-9a-f]{8}/[012]/[0-9a-z]+$`)

// laneName returns the map key under which a partition scan records a producer's highest sequence number. That is the
// producer ID without its last segment for Lanes ([laneID.prefix]), the whole ID for a Sequence, and "" for any other
// producer. The partition argument has the form "/<partition ID>".
func laneName(producerID, partition string) string {
	switch {
	case laneSuffix.MatchString(producerID):
		return producerID[:strings.LastIndexByte(producerID, '/')+1]
	case strings.HasSuffix(producerID, partition):
		return producerID
	}
	return ""
}

// lane is the state of one idempotent producer. In Lanes, the producer writes a part of a partition. In a
// Sequence, it writes a whole partition. Only one goroutine uses it at a time.
type lane struct {
	laneID
	producer string // producer ID; empty until the first session
	name     string // what to search the partition for (see laneName); set with n.producer
	counted  bool   // the producer ID has been granted an Options.NewIDs permit at least once
	named    bool   // a session has been opened, so the server knows the ID
	openErr  error  // why the last attempt to open a session failed, or nil
	// mark is the highest sequence number known to be stored under this producer ID. Another writer with the same ID
	// may have stored higher numbers.
	mark int64
	// floor is where a search of the partition can start. Below this offset, the producer has stored no sequence number
	// above n.mark.
	floor       int64
	search      *search // finds the highest sequence number in the partition if the server has forgotten the producer ID
	evicted     bool    // the server has forgotten the producer's sequence number; cleared by the next stored message
	unconfirmed bool    // the last write request failed, but the server may have stored it
	silences    int
	slot        sessionSlot
	opening     *detached[*numberedSession] // a session still being opened after its caller timed out, or nil

	// These fields belong to the current write attempt.
	batch  []Numbered
	end    int64 // the offset after the last message that the attempt stored, or 0
	stored int   // how many messages the attempt stored
	err    error
}

// run finds out the highest sequence number that the producer has stored. If the write flag is set, it then writes the
// messages of n.batch that have higher numbers. The tried flag says that an earlier attempt may have stored any of
// them. With an empty batch, run only opens the session.
func (n *lane) run(ctx context.Context, d *destination, tried, write bool) (err error) {
	session := d.pool.lanes.take(&n.slot)
	if session == nil {
		if session, err = n.open(ctx, d); err != nil {
			return err
		}
	}
	defer func() {
		d.pool.lanes.put(&n.slot, err == nil || errors.Is(err, errDetached) || errors.Is(err, errNotAdmitted))
	}()

	if len(n.batch) == 0 {
		return nil
	}

	tried = tried || n.unconfirmed || slices.ContainsFunc(n.batch, func(m Numbered) bool { return m.Tried })
	if n.evicted || (tried && session.last == 0) {
		// The server forgets sequence numbers when a partition has too many producers, so read the partition to find
		// the highest one. Meanwhile the open session fences other writers with this producer ID.
		mark, err := n.findMark(ctx, d)
		if err != nil {
			return err
		}
		n.mark = max(n.mark, mark)
	}

	// Skip the messages that are already stored. This must follow the search above, which can raise n.mark.
	batch := n.batch
	for len(batch) > 0 && batch[0].Number <= n.mark {
		batch = batch[1:]
	}
	if !write || len(batch) == 0 {
		return nil
	}

	t := d.pool.topic(d.path)
	floor := t.knownEnd(n.partition)
	before := session.stored
	err = session.writeAll(ctx, t, n.partition, batch, &n.silences)
	n.unconfirmed = errors.As(err, new(requestError)) || (n.unconfirmed && session.stored == before)
	if session.stored > before {
		n.stored = session.stored - before
		n.mark = session.last
		n.floor = session.end
		n.end = session.end
		n.search = nil
		n.evicted = false
		floor = session.end
		t.noteLaneEnd(n.partition, session.end)
	}
	d.exclusive.noteWrite(n, batch[len(batch)-1].Number, floor)
	return err
}

// findMark reads the lane's own partition for the producer's highest sequence number, as far as n.batch requires.
func (n *lane) findMark(ctx context.Context, d *destination) (int64, error) {
	if d.exclusive.applies {
		return d.exclusive.searchActive(ctx, d, n.laneID, n.batch)
	}
	if n.search == nil {
		n.search = &search{}
	}
	err := n.search.run(ctx, d, n.partition, n.name, n.batch)
	return n.search.mark, err
}

// open opens the producer's write session, or resumes waiting for a session that an earlier call began to open.
func (n *lane) open(ctx context.Context, d *destination) (*numberedSession, error) {
	if n.producer == "" {
		n.producer = producerID(n.prefix(d.producer), n.hashRange())
		n.name = n.prefix(d.producer)
	}

	if n.opening == nil {
		permit, err := n.awaitPermit(ctx, d)
		if err != nil {
			return nil, n.stillOpening(fmt.Errorf("waiting for the limit on new producer IDs: %w", err))
		}
		n.opening = d.open(ctx, n.partition, n.producer, n.silences, permit)
	}

	opening := n.opening
	session, err := opening.wait(ctx, d.pool)
	if errors.Is(err, errDetached) {
		return nil, n.stillOpening(err)
	}

	n.opening = nil
	n.openErr = err
	if err != nil {
		opening.cancel()
		if errors.Is(err, ydb.ErrNoResponse) {
			n.silences++
		}
		return nil, err
	}
	session.cancel = opening.cancel
	n.named = true

	// If YDB has forgotten the producer ID, it reports 0 or the sequence number with which an earlier session began.
	n.evicted = session.last < n.mark
	if n.evicted {
		n.floor = 0 // the topic may have been recreated, which invalidates known offsets
	}
	if n.search != nil {
		n.search.extend()
	}
	n.mark = max(n.mark, session.last)

	d.pool.lanes.add(&n.slot, session)
	return session, nil
}

// awaitPermit waits until Options.NewIDs allows registering the producer ID, unless the server already knows the ID.
// The first wait does not count toward the caller's timeout (WithTimeout). Later waits do, because they follow a
// failure that the caller must learn of in time.
func (n *lane) awaitPermit(ctx context.Context, d *destination) (permit *idPermit, err error) {
	if n.named {
		return permit, nil
	}
	if !n.counted {
		clock := countdownOf(ctx)
		clock.pause()
		defer clock.resume()
	}
	permit, err = d.pool.newIDs.wait(ctx, d.source, d.pool.closing)
	n.counted = n.counted || err == nil
	return permit, err
}

// stillOpening returns the error for a call that gave up while its session was being opened. It
// includes the previous attempt's failure.
func (n *lane) stillOpening(err error) error {
	if n.openErr != nil {
		err = fmt.Errorf("%w; last failure: %s", err, n.openErr.Error())
	}
	return &initError{err}
}

// suspend closes the producer's write session. If a search of the partition is still running in the background, the
// session stays open to fence other writers, and the pool closes it later as idle.
func (n *lane) suspend(pool *Pool) {
	if n.search == nil || !n.search.waiting {
		pool.lanes.remove(&n.slot)
	}
}

// disconnect ends the producer's write session and cancels any attempt to open one. The next write opens a new
// session.
func (n *lane) disconnect(pool *Pool) {
	pool.lanes.remove(&n.slot)
	n.opening.stop()
	n.opening = nil
}
