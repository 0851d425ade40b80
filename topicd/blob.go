package topicd

import "sqsgate/topicd/store"

// blob is the unit in which a cluster stores, reads and removes messages. Here it is a run of marks that holds at
// most BlobBytes, or a single larger write. Blobs are counted from the first message kept. The messages after the
// last complete blob are the head.
type blob struct{ start, end store.Mark }

// blobs calls visit for each complete blob that ends after the offset, in order, until it returns false. It returns
// the start of the blob that visit declined, or else the start of the head.
func (p *partition) blobs(offset int64, visit func(blob) bool) (int64, error) {
	size := p.topic.srv.opts.BlobBytes
	p.mu.Lock()
	start := store.Mark{Offset: p.start, Bytes: p.dropped}
	if p.knownBlob.Offset > p.start && p.knownBlob.Offset <= offset {
		start = p.knownBlob
	}
	end := store.Mark{Offset: p.end, Bytes: p.bytes}
	p.mu.Unlock()
	if end.Bytes-start.Bytes < size {
		return start.Offset, nil
	}
	known := start
	complete := func(at store.Mark) bool {
		if at.Offset <= offset {
			known = at
		} else if !visit(blob{start, at}) {
			return false
		}
		start = at
		return true
	}
	last := start
	err := p.topic.srv.store.Marks(p.topic.id, p.id, start.Offset+1, end.Offset+1, func(m store.Mark) bool {
		overflows := m.Bytes-start.Bytes > size && last != start
		if overflows && !complete(last) {
			return false
		}
		last = m
		return m.Bytes-start.Bytes < size || complete(m)
	})
	p.mu.Lock()
	p.knownBlob = known
	p.mu.Unlock()
	return start.Offset, err
}

// hasBlobs reports whether messages are grouped into blobs. Marks cannot delimit blobs smaller than their distance.
func (s *Server) hasBlobs() bool { return s.opts.BlobBytes >= markEvery }

// blobStart returns the first offset of the blob that contains an offset, or of the head.
func (p *partition) blobStart(offset int64) (int64, error) {
	if !p.topic.srv.hasBlobs() {
		return offset, nil
	}
	return p.blobs(offset, func(blob) bool { return false })
}

// blobsToRead returns the offset up to which a read of limit bytes takes whole blobs, and how much of the limit is
// left for the head. A blob that the read enters in the middle does not count against the limit, so the next one is
// read too. Source: ydb/core/persqueue/pqtablet/partition, GetBlobsFromBody and UpdateUsage.
func (p *partition) blobsToRead(from, limit int64) (to, left int64, err error) {
	to = from
	left = limit
	if !p.topic.srv.hasBlobs() {
		return to, left, nil
	}
	_, err = p.blobs(from, func(b blob) bool {
		to = b.end.Offset
		if b.start.Offset >= from {
			left -= b.end.Bytes - b.start.Bytes
		}
		return left > 0
	})
	return to, left, err
}

// coarseTime returns the write time from which a read by time finds its blob. A tablet that has restarted knows the
// times of its earlier blobs only in whole seconds, so a blob that ends later in the same second looks too old. Source:
// ydb/core/persqueue/pqtablet/partition/partition_read.cpp, GetReadOffset.
func (p *partition) coarseTime(ms int64) int64 {
	started := p.startedMs.Load()
	if !p.topic.srv.rules.cluster || ms >= started {
		return ms
	}
	nextSecond := (ms + 999) / 1000 * 1000
	return min(nextSecond, started)
}
