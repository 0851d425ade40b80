package ydb

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
)

// A cluster describes the size of a partition as 0 until it has two blobs, so a description cannot tell a few tiny messages from
// a few huge ones. Until its first response, a Reader then assumes that they are huge. It samples the last messages only if that
// assumption has a cost: the read must wait for a turn, or a silent session would be kept for a minute.

const (
	// assumedMessageBytes is the size of messages of which nothing is known. It is the largest that SQS allows.
	assumedMessageBytes = 1 << 20
	// maxSamples bounds the attempts of a session, because the server also charges those that time out.
	maxSamples = 3
	// minSampleMessages keeps a short last message, such as the end marker of a batch, from deciding alone.
	minSampleMessages = 2
	// maxSampleMessages bounds the cost of sampling a large partition that has not been described yet.
	maxSampleMessages = 8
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

// noteMessageBytes records an estimate of that size, unless it is known already.
func (r *Reader) noteMessageBytes(bytes int64) {
	r.updateGate(func(g *gate) {
		if g.messageBytes != 0 {
			return
		}

		g.messageBytes = bytes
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
	r.describer.Wake() // The partition may have grown. A described size is better than a sample, and arrives first.

	bytes, err := r.readLastMessages(ctx, topics, r.sampleMessages(), ResponseTimeout)
	if err != nil {
		return // It is retried after the next probe.
	}

	isSilent := r.MayBeReading()
	r.noteMessageBytes(bytes)
	if isSilent {
		r.describer.Wake() // for noteSize
	}
}

// sampleMessages returns how many messages a sample reads. The unread ones fit into two blobs, so their number shows
// how many make a small read.
func (r *Reader) sampleMessages() int64 {
	unread := max(1, r.expected.Load()-r.next.Load())
	inSmallRead := unread * BacklogBytes / (2 * blobBytes)
	return min(unread, max(minSampleMessages, inSmallRead), maxSampleMessages)
}
