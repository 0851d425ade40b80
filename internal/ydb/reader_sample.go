package ydb

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
)

// A cluster describes the size of a partition as 0 until it has two blobs, so a description cannot tell a few tiny messages from
// a few huge ones. Until its first response, a Reader then assumes that they are huge. It samples the last messages only if that
// assumption has a cost: the read must wait for a turn, or a silent session would be kept for a minute.
//
// Large messages may be rare, so only a sample of all unread messages reduces or saves a turn. The server charges a sample
// to the read quota even if gRPC rejects it. So it begins with a few messages, and grows only while they are small.

const (
	// assumedMessageBytes is the size of messages of which nothing is known. It is the largest that SQS allows.
	assumedMessageBytes = 1 << 20
	// maxSamples bounds the attempts of a session, because the server also charges those that time out.
	maxSamples = 3
	// minSampleMessages keeps a short last message, such as the end marker of a batch, from deciding alone.
	minSampleMessages = 2
	// maxSampleMessages bounds the first sample of a large partition that has not been described yet.
	maxSampleMessages = 8
	// sampleGrowth is the factor by which a sample of small messages grows.
	sampleGrowth = 8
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

	count := r.sampleMessages()
	last, err := r.readLastMessages(ctx, topics, count, ResponseTimeout)
	for err == nil && r.wantsLargerSample(last) {
		count *= sampleGrowth
		last, err = r.readLastMessages(ctx, topics, count, ResponseTimeout)
	}
	if err != nil {
		return // It is retried after the next probe.
	}

	isSilent := r.MayBeReading()
	r.noteMessageBytes(last.average, !last.complete)
	if isSilent {
		r.describer.Wake() // for noteSize
	}
}

// wantsLargerSample reports whether the Reader still waits for a turn that a sample of more messages may save.
func (r *Reader) wantsLargerSample(last sample) bool {
	if last.omitted == 0 || last.average == 0 || r.MayBeReading() || r.messageBytes() != 0 {
		return false
	}

	unread := min(last.omitted+last.wanted, maxResponseBytes)
	return unread*(last.average+scanOverhead) < BacklogBytes
}

// sampleMessages returns how many messages the first sample reads. The unread ones fit into two blobs, so their number shows
// how many make a small read.
func (r *Reader) sampleMessages() int64 {
	unread := max(1, r.expected.Load()-r.next.Load())
	inSmallRead := unread * BacklogBytes / (2 * blobBytes)
	return min(max(minSampleMessages, inSmallRead), maxSampleMessages)
}
