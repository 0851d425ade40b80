package topicd

// maxCarried bounds the entries of carriedSeqNos. Further producers are not recorded.
const maxCarried = 100_000

// carriedSeqNos imitates, under a profile, the sequence numbers in YDB's table of producers. YDB writes one there when its
// producer moves from a split partition to a child. The table is keyed by path, and dropping a topic deletes no row. A new
// topic with that path therefore skips the producer's writes up to the old number.
// Only the committer uses the map. Source: TTableHelper in ydb/core/persqueue/writer.
type carriedSeqNos map[carriedKey]carriedSeqNo

type carriedKey struct{ path, producer string }

type carriedSeqNo struct {
	topic uint64
	seqNo int64
}

// carrySeqNo records the sequence number with which a producer leaves a split partition.
func (p *partition) carrySeqNo(producer string) error {
	t := p.topic
	if !t.srv.rules.cluster || p.config().Active || len(t.srv.carried) >= maxCarried {
		return nil
	}
	seqNo, err := p.lastSeqNo(producer)
	if err != nil {
		return err
	}

	if t.srv.carried == nil {
		t.srv.carried = make(carriedSeqNos)
	}
	t.srv.carried[carriedKey{t.entry.path, producer}] = carriedSeqNo{t.id, seqNo}
	return nil
}

// inheritedSeqNo returns the sequence number that a producer has from a dropped topic with the same path, or 0.
func (t *topic) inheritedSeqNo(producer string) int64 {
	if old := t.srv.carried[carriedKey{t.entry.path, producer}]; old.topic != t.id {
		return old.seqNo
	}
	return 0
}
