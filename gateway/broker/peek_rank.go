package broker

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// countTime is the timeout for fetching the receive counts of blocked FIFO groups from the shards. It applies
// if the request has no deadline.
const countTime = 4 * time.Second

// rank lists the messages that block FIFO groups in a local shard, highest receive count first.
func (b *Broker) rank(ctx context.Context, q *Queue, r consumer.PeekRequest, p *forward.Peek, decoder *codec.Decoder) (*Page, error) {
	found, complete, err := b.Consumer.Rank(ctx, q.spec, r, p.CountOnly)
	if err != nil {
		return nil, err
	}

	page := &Page{Next: found.Next, Counted: found.Counted}
	if found.Counted {
		for i := range found.Messages {
			m := &found.Messages[i]
			page.Entries = append(page.Entries, PageEntry{Message: operator.Message{Partition: m.Partition, Offset: m.Offset}, Receives: m.Receives})
		}
	} else {
		page = b.pageOf(q, p, &found, decoder)
	}

	page.Incomplete = !complete || len(page.Entries) < len(found.Messages)
	return page, nil
}

// shardRanking holds one shard's blocked FIFO groups, sorted by the receive count of the message that blocks each group.
type shardRanking struct {
	shard      *Queue
	entries    []PageEntry // with the most receives first
	counted    bool        // the entries have only positions and receive counts
	more       bool        // groups were left out
	incomplete bool        // the omitted groups may have more receives than the entries
	err        error
}

// peekRanked lists the messages that block FIFO groups in all shards, highest receive count first. If it omits any, the
// returned cursor starts a full listing in offset order. A failed shard makes the result incomplete. It is an error
// only if all shards fail.
func (b *Broker) peekRanked(ctx context.Context, p forward.Peek, spans []span) (*Peeked, error) {
	var shards []*shardRanking
	for _, s := range spans {
		if !slices.ContainsFunc(shards, func(r *shardRanking) bool { return r.shard == s.shard }) {
			shards = append(shards, &shardRanking{shard: s.shard})
		}
	}

	// With several shards, first fetch only receive counts. Each shard then reads only the messages that will be
	// in the combined result. A search with a filter cannot do this, because the filter needs the messages'
	// contents.
	p.CountOnly = len(shards) > 1 && p.Selection == forward.Selection{}
	p.Share = len(shards)
	b.askShards(ctx, p, shards)
	if p.CountOnly {
		b.readShares(ctx, p, shards)
	}

	out := new(Peeked)
	more := false
	failed := 0
	for _, r := range shards {
		if r.err != nil {
			failed++
		}
		if failed == len(shards) {
			return nil, r.err
		}
		out.Incomplete = out.Incomplete || r.incomplete || r.err != nil
		more = more || r.more
	}

	out.Entries = rankedEntries(shards)
	if more || out.Incomplete || len(out.Entries) > p.Max {
		out.Cursor = []consumer.Position{{Partition: p.Partition, Offset: p.Offset}}
	}
	out.Entries = out.Entries[:min(len(out.Entries), p.Max)]
	return out, nil
}

// askShards fetches the blocked FIFO groups of all shards concurrently. A request for receive counts only gets a
// shorter deadline, so that a slow shard leaves time to fetch the messages afterwards.
func (b *Broker) askShards(ctx context.Context, p forward.Peek, shards []*shardRanking) {
	if p.CountOnly {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeForCounts(ctx))
		defer cancel()
	}

	var asking sync.WaitGroup
	for _, r := range shards {
		asking.Go(func() { r.ask(ctx, b, p) })
	}
	asking.Wait()
}

func timeForCounts(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline) * 4 / 5 // Counting gets most of the time, because an unloaded shard must be read even to count.
	}
	return countTime
}

// readShares picks the p.Max entries with the highest receive counts across all shards. It then fetches their contents
// from the shards that have so far returned only counts and offsets.
func (b *Broker) readShares(ctx context.Context, p forward.Peek, shards []*shardRanking) {
	all := rankedEntries(shards)
	shares := make(map[*Queue]int)
	for i := range min(len(all), p.Max) {
		shares[all[i].shard]++
	}

	var reading sync.WaitGroup
	for _, r := range shards {
		if !r.counted {
			continue
		}

		own := p
		own.CountOnly = false
		own.Max = shares[r.shard]
		own.Share = len(shares)
		r.more = r.more || len(r.entries) > own.Max
		r.entries = nil
		if own.Max > 0 {
			reading.Go(func() { r.ask(ctx, b, own) })
		}
	}
	reading.Wait()
}

// ask fetches the shard's blocked FIFO groups, highest receive count first.
func (r *shardRanking) ask(ctx context.Context, b *Broker, p forward.Peek) {
	page, err := b.peekShard(ctx, r.shard, p)
	if err != nil {
		r.err = err
		return
	}

	r.entries = page.Entries
	r.counted = page.Counted
	r.more = page.Next != nil
	r.incomplete = r.incomplete || page.Incomplete
}

// rankedEntries returns the entries of all shards, with the most receives first.
func rankedEntries(shards []*shardRanking) (all []PageEntry) {
	for _, r := range shards {
		all = append(all, r.entries...)
	}
	slices.SortFunc(all, byReceives)
	return all
}

// Tries returns how often the message was received or paused in this queue.
func (e *PageEntry) Tries() int { return int(e.Receives) + e.Message.PauseCount }

func byReceives(a, b PageEntry) int {
	return cmp.Or(
		cmp.Compare(b.Tries(), a.Tries()),
		cmp.Compare(a.Message.Partition, b.Message.Partition),
		cmp.Compare(a.Message.Offset, b.Message.Offset),
	)
}
