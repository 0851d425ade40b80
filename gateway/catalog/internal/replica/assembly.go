package replica

import "slices"

// assembly finds the initial state in a log whose beginning has been removed. It buffers records,
// starting with the first retained one, until it has a complete snapshot taken at or after that
// offset. The buffer then holds every record that applies on top of the snapshot.
type assembly struct {
	from      int64 // offset of the first record read
	records   []logged
	snapshots map[string]*Record // incomplete snapshots by ID; Record.Part counts the parts read
}

type logged struct {
	offset   int64
	record   Record
	size     int // bytes
	producer string
	seqNo    int64
}

func newAssembly(from int64) *assembly {
	return &assembly{from: from, snapshots: map[string]*Record{}}
}

// add takes the next record. When a snapshot is complete it returns it, and the records
// to apply to it.
func (a *assembly) add(l logged) (snapshot *Record, rest []logged) {
	r := &l.record
	if r.Op != OpSnapshot {
		a.records = append(a.records, l)
		return nil, nil
	}
	if r.Upto < a.from {
		return nil, nil // records that apply on top of this snapshot have been removed
	}
	whole := a.snapshots[r.Snapshot]
	if whole == nil || r.Part == 0 {
		whole = &Record{Op: OpSnapshot, Upto: r.Upto, Deployment: r.Deployment, ARNSettings: r.ARNSettings, Enforcement: r.Enforcement, Protocol: r.Protocol}
		a.snapshots[r.Snapshot] = whole
	}
	if r.Part != whole.Part || r.Upto != whole.Upto {
		return nil, nil // the snapshot's first parts have been removed
	}
	whole.Part++
	whole.Queues = append(whole.Queues, r.Queues...)
	whole.Deleting = append(whole.Deleting, r.Deleting...)
	whole.Orphaned = append(whole.Orphaned, r.Orphaned...)
	whole.Tasks = append(whole.Tasks, r.Tasks...)
	whole.OwnTopics = append(whole.OwnTopics, r.OwnTopics...)
	if whole.Part < r.Parts {
		return nil, nil
	}
	at, _ := slices.BinarySearchFunc(a.records, whole.Upto, func(l logged, upto int64) int { return int(l.offset - upto) })
	return whole, a.records[at:]
}
