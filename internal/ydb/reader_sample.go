package ydb

import (
	"context"
	"math"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/turns"
)

// A cluster describes the size of a partition as 0 until it has two blobs, so a description cannot tell a few tiny messages from
// a few huge ones. Until its first response, a Reader then assumes that they are huge. It samples the last messages only if that
// assumption has a cost: the read must wait for a turn, or a silent session would be kept for a minute.
//
// Large messages may be rare, so only a sample of all unread messages reduces or saves a turn. The server sends a sample and
// charges it to the read quota even if gRPC rejects it. So there are up to three, and each must suggest a small backlog:
//
//  1. A few messages rule out a backlog of large ones.
//  2. Some dozens rule out most backlogs of mixed sizes.
//  3. All messages give the true size. If they seem to need a turn, this sample holds one, and gRPC rejects what exceeds it.
//
// Each session opens during the previous sample, so the second and the third cost one round trip each.

const (
	// assumedMessageBytes is the size of messages of which nothing is known. It is the largest that SQS allows.
	assumedMessageBytes = 1 << 20
	// maxSamples bounds the attempts of a session, because the server also charges those that time out.
	maxSamples = 3
	// minSampleMessages keeps a short last message, such as the end marker of a batch, from deciding alone.
	minSampleMessages = 2
	// maxSampleMessages bounds the first sample of a large partition that has not been described yet.
	maxSampleMessages = 8
	// secondSampleMessages finds one large message in 25 more than nine times out of ten.
	secondSampleMessages = 64
	// maxSampledBytes is the largest turn that is worth reading a backlog twice.
	maxSampledBytes = maxResponseBytes / 2
	// sampleMargin is the factor by which the average of all messages may exceed that of the last ones.
	sampleMargin = 2
)

// AverageBytes estimates the size of a message from the described size of its partition. It returns 0 if that is unknown.
func (b ReadBound) AverageBytes(describedBytes, messages int64) int64 {
	if messages <= 0 {
		return 0
	}

	if describedBytes <= 0 {
		if most := 2 * blobBytes / messages; most < minMessageWeight {
			return max(1, most) // So many messages fit into two blobs only if they are tiny, whatever a sample says.
		}
		return 0
	}

	if b.Cluster {
		describedBytes += min(describedBytes, blobBytes) // A cluster omits the first of at least two blobs.
	}
	return max(1, describedBytes/messages)
}

// messageBytes returns the average size of the partition's messages, or 0 if it is unknown.
func (r *Reader) messageBytes() int64 {
	r.gate.mu.Lock()
	defer r.gate.mu.Unlock()
	return r.gate.messageBytes
}

// noteMessageBytes records an estimate of that size, unless a better one is known. partial means that it is from a sample
// that has left out unread messages.
func (r *Reader) noteMessageBytes(bytes int64, partial bool) {
	r.updateGate(func(g *gate) {
		if bytes == 0 || g.messageBytes != 0 && !g.partial {
			return
		}

		g.messageBytes = bytes
		g.partial = partial
		if g.hasTinyMessages() { // The turn that was requested may be too small.
			g.waiting.End()
			g.waiting = nil
		}
	})
}

// runSample takes the size of the unread messages from the last ones, if it is unknown.
func (r *Reader) runSample(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient) {
	if !r.behind() || r.messageBytes() != 0 || r.samples == maxSamples {
		return
	}
	r.samples++
	r.describer.Wake() // The partition may have grown. A described size is better than a sample.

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
		return // It is retried after the next probe.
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

// takeSecondSample returns the best sample so far, and the session for all unread messages if those are worth reading.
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

	if all == nil || all.limit < larger.unreadBytes() { // The first sample has misled.
		all = r.openSample(ctx, topics, larger.wholeLimit())
	}
	return larger, all
}

// takeWholeSample reads all unread messages, and records the result. It records last if that fails.
func (r *Reader) takeWholeSample(ctx context.Context, all *sampleSession, last sample) {
	var turn *turns.Turn
	if all.limit > BacklogBytes {
		turn = r.awaitSampleTurn(ctx, all)
		if turn == nil {
			r.noteSample(last)
			return
		}
	}
	defer turn.End() // The Reader requests its own turn first, so that no backlog takes the room.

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

// awaitSampleTurn replaces the turn for which the Reader waits by one for a sample, which would otherwise wait behind it. It
// returns nil if the Reader no longer waits.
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

// noteSample records the last sample of an attempt, and lets the Reader request turns again.
func (r *Reader) noteSample(last sample) {
	isSilent := r.MayBeReading()
	r.noteMessageBytes(last.average, !last.complete)
	r.updateGate(func(g *gate) { g.sampling = false })
	if isSilent {
		r.describer.Wake() // for noteSize
	}
}

// awaitsSize reports whether the Reader waits for a turn without knowing the size of its messages.
func (r *Reader) awaitsSize() bool { return !r.MayBeReading() && r.messageBytes() == 0 }

// wantsLargerSample reports whether a sample of more messages may reduce or save the turn for which the Reader waits.
func (r *Reader) wantsLargerSample(last sample) bool {
	if last.omitted == 0 || last.average == 0 || last.rejected || !r.awaitsSize() {
		return false
	}

	// The quota has a burst of a second. The samples may delay the Reader by about another one.
	if rate := r.req.Bound.readRate(); rate > 0 && last.unread()*last.average > 2*rate {
		return false
	}
	return last.unreadBytes() <= maxSampledBytes
}

// unread returns the number of unread messages, up to more than a response can hold.
func (s sample) unread() int64 { return min(s.omitted+s.wanted, maxResponseBytes) }

// unreadBytes estimates their size, if all are like the sampled ones.
func (s sample) unreadBytes() int64 { return s.unread() * (s.average + scanOverhead) }

// wholeLimit returns the limit for a sample of all of them. It is BacklogBytes if they seem to need no turn.
func (s sample) wholeLimit() int64 {
	if s.unreadBytes() < BacklogBytes {
		return BacklogBytes
	}
	return s.unread() * (sampleMargin*s.average + scanOverhead)
}

// sampleMessages returns how many messages the first sample reads. The unread ones fit into two blobs, so their number shows
// how many make a small read.
func (r *Reader) sampleMessages() int64 {
	unread := max(1, r.expected.Load()-r.next.Load())
	inSmallRead := unread * BacklogBytes / (2 * blobBytes)
	return min(max(minSampleMessages, inSmallRead), maxSampleMessages)
}
