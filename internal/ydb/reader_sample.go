package ydb

import (
	"context"
	"math"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/ydb/turns"
)

// A Reader must estimate a read's size to reserve memory for it (a read permit). But a cluster reports a partition's
// size as 0 until it has two storage blobs. The Reader then assumes huge messages until its first response. It samples
// the last messages only if that assumption has a cost: the read must wait for a permit, or an unresponsive session
// would be kept for a minute.
//
// Large messages may be rare, so only a sample of all unread messages can shrink the permit or make it unnecessary.
// But the server sends a sample and charges it to the read quota even if gRPC rejects it as too large. So there are
// up to three growing samples, and the next is taken only if the backlog still seems small:
//
//  1. A few messages rule out a backlog of large ones.
//  2. Some dozens rule out most backlogs of mixed sizes.
//  3. All messages give the true size. If they seem to need a read permit, this sample gets one, and
//     gRPC rejects a response that exceeds the permit's size.
//
// Each session opens during the previous sample, so the second and the third cost one round trip each.

const (
	// assumedMessageBytes is the message size that is assumed until an estimate exists. It is the largest that SQS
	// allows.
	assumedMessageBytes = 1 << 20
	// maxSamples limits a session's attempts to estimate the message size by reading a sample, because even attempts
	// that time out use up read quota.
	maxSamples = 3
	// minSampleMessages is the fewest messages that are read to estimate the message size. The last message alone
	// could be unusually short, such as the end marker of a batch.
	minSampleMessages = 2
	// maxSampleMessages is the most messages that the first sample of message sizes reads. It matters for a large
	// partition whose size is not known yet.
	maxSampleMessages = 8
	// secondSampleMessages is how many messages the second sample of message sizes reads. If one message in 25 is
	// large, the sample contains a large one with a probability above 90%.
	secondSampleMessages = 64
	// maxSampledBytes is the largest backlog that is read in full just to measure its size, which means reading it
	// twice.
	maxSampledBytes = maxResponseBytes / 2
	// sampleMargin is the factor by which the average size of all unread messages may exceed the average size in a
	// sample.
	sampleMargin = 2
)

// AverageBytes estimates the size of a message from the described size of its partition. It returns 0 if that is unknown.
func (b ReadBound) AverageBytes(describedBytes, messages int64) int64 {
	if messages <= 0 {
		return 0
	}

	if describedBytes <= 0 {
		if maxWeight := 2 * blobBytes / messages; maxWeight < minMessageWeight {
			return max(1, maxWeight) // A partition that reports no size has at most two storage blobs, so these messages are tiny.
		}
		return 0
	}

	if b.Cluster {
		describedBytes += min(describedBytes, blobBytes) // A cluster omits the first storage blob from the size that it reports.
	}
	return max(1, describedBytes/messages)
}

// messageBytes returns the average size of the partition's messages, or 0 if it is unknown.
func (r *Reader) messageBytes() int64 {
	r.gate.mu.Lock()
	defer r.gate.mu.Unlock()
	return r.gate.messageBytes
}

// noteMessageBytes records an estimate of the average message size. It replaces an earlier estimate only if that was
// partial, which means based on just some of the unread messages.
func (r *Reader) noteMessageBytes(bytes int64, partial bool) {
	r.updateGate(func(g *gate) {
		if bytes == 0 || g.messageBytes != 0 && !g.partial {
			return
		}

		g.messageBytes = bytes
		g.partial = partial
		if g.hasTinyMessages() { // Tiny messages need more memory per byte, so request the memory anew.
			g.waiting.End()
			g.waiting = nil
		}
	})
}

// runSample estimates the average message size, if it is unknown, by reading the partition's last messages.
func (r *Reader) runSample(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient) {
	if !r.behind() || r.messageBytes() != 0 || r.samples == maxSamples {
		return
	}
	r.samples++
	r.describer.Wake() // The partition may report its size by now, which is better than a sample.

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	count := r.sampleMessages()
	first := r.openSample(ctx, topics, BacklogBytes)
	var second *sampleSession
	if r.awaitsSize() && count < r.expected.Load()-r.next.Load() {
		second = r.openSample(ctx, topics, BacklogBytes)
	}

	last, err := first.read(count, ResponseTimeout)
	if err != nil {
		return // Sampling is retried after the session's next liveness probe.
	}

	var all *sampleSession
	if second != nil {
		last, all = r.takeSecondSample(ctx, topics, second, last)
	}
	if all != nil {
		r.takeWholeSample(ctx, all, last)
		return
	}
	r.noteSample(last)
}

// takeSecondSample reads a larger sample of message sizes if that is useful, and returns the best sample so far. If
// all unread messages are worth sampling next, it also returns a session for that.
func (r *Reader) takeSecondSample(
	ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, second *sampleSession, last sample,
) (best sample, all *sampleSession) {
	defer second.cancel()
	if !r.wantsLargerSample(last) {
		return last, nil
	}

	count := min(secondSampleMessages, BacklogBytes/(sampleMargin*last.average))
	if count < last.unread() {
		all = r.openSample(ctx, topics, last.wholeLimit())
	}
	if count <= last.wanted {
		return last, all
	}

	larger, err := second.read(count, ResponseTimeout)
	if err != nil {
		return last, nil
	}
	if !r.wantsLargerSample(larger) {
		return larger, nil
	}

	if all == nil || all.limit < larger.unreadBytes() { // The first sample underestimated the size.
		all = r.openSample(ctx, topics, larger.wholeLimit())
	}
	return larger, all
}

// takeWholeSample reads all unread messages, and records their average size. If the read fails, it records the
// average of the previous sample instead.
func (r *Reader) takeWholeSample(ctx context.Context, all *sampleSession, last sample) {
	var turn *turns.Turn
	if all.limit > BacklogBytes {
		turn = r.awaitSampleTurn(ctx, all)
		if turn == nil {
			r.noteSample(last)
			return
		}
	}
	defer turn.End() // Frees the memory only after noteSample has queued the Reader's request, so no other read takes it.

	whole, err := all.read(math.MaxInt64, ResponseTimeout)
	if err != nil {
		r.noteSample(last)
		return
	}

	if turn != nil {
		turn.Responded(whole.bytes)
	}
	r.noteSample(whole)
}

// awaitSampleTurn reserves memory for a read that samples message sizes. It first withdraws the Reader's request for
// its main read, which would be ahead in the queue. It returns nil if the main read is no longer waiting for memory, or
// if ctx ends.
func (r *Reader) awaitSampleTurn(ctx context.Context, session *sampleSession) *turns.Turn {
	var turn *turns.Turn
	admitted := make(chan struct{})
	r.updateGate(func(g *gate) {
		if g.waiting == nil || g.waiting.Admitted() {
			return
		}

		g.waiting.End()
		g.waiting = nil
		g.sampling = true

		read := turns.Read{Topic: r.req.Path, Partition: r.req.Partition, Bytes: session.limit, Cancel: session.cancel}
		read.Rate = r.req.Bound.readRate()
		turn = r.req.Bound.Budget.Request(read, func() { close(admitted) })
	})
	if turn == nil {
		return nil
	}

	select {
	case <-admitted:
		return turn
	case <-ctx.Done():
		turn.End()
		return nil
	}
}

// noteSample records the average message size from the final sample, and lets the Reader request memory for its own
// reads again.
func (r *Reader) noteSample(last sample) {
	isSilent := r.MayBeReading()
	r.noteMessageBytes(last.average, !last.complete)
	r.updateGate(func(g *gate) { g.sampling = false })
	if isSilent {
		r.describer.Wake() // re-estimates the unread bytes with the new message size
	}
}

// awaitsSize reports whether the Reader waits for room in the memory budget without knowing the size of its messages.
func (r *Reader) awaitsSize() bool { return !r.MayBeReading() && r.messageBytes() == 0 }

// wantsLargerSample reports whether to measure more messages. That is worthwhile if the Reader is waiting for memory,
// and a better size estimate may show that it needs less.
func (r *Reader) wantsLargerSample(last sample) bool {
	if last.omitted == 0 || last.average == 0 || last.rejected || !r.awaitsSize() {
		return false
	}

	// Sample at most two seconds' worth of read quota. The first second is a free burst, so the main read is delayed by
	// about one second.
	if rate := r.req.Bound.readRate(); rate > 0 && last.unread()*last.average > 2*rate {
		return false
	}
	return last.unreadBytes() <= maxSampledBytes
}

// unread returns the number of unread messages, capped at maxResponseBytes, which is more messages than any response
// can hold.
func (s sample) unread() int64 { return min(s.omitted+s.wanted, maxResponseBytes) }

// unreadBytes estimates the total size of the unread messages, if all are like the sampled ones.
func (s sample) unreadBytes() int64 { return s.unread() * (s.average + scanOverhead) }

// wholeLimit returns the response size limit for a sample of all unread messages. It is BacklogBytes if the messages
// seem small enough to be read without reserving memory.
func (s sample) wholeLimit() int64 {
	if s.unreadBytes() < BacklogBytes {
		return BacklogBytes
	}
	return s.unread() * (sampleMargin*s.average + scanOverhead)
}

// sampleMessages returns how many messages to read for a first size estimate: about as many as fit into BacklogBytes.
// It assumes that the unread messages fill two storage blobs, the most that a partition without a reported size can
// hold.
func (r *Reader) sampleMessages() int64 {
	unread := max(1, r.expected.Load()-r.next.Load())
	inSmallRead := unread * BacklogBytes / (2 * blobBytes)
	return min(max(minSampleMessages, inSmallRead), maxSampleMessages)
}
