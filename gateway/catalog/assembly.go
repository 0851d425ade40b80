package catalog

import "slices"

// assembly finds the state to start from in a log whose beginning has been removed. It
// keeps what it is shown, from the first retained record on, until a snapshot is
// complete that was taken there or later: all records behind that are among those kept.
type assembly struct {
	from      int64 // offset of the first record shown
	records   []logged
	snapshots map[string]*record // incomplete ones, by their id: Part counts the parts
}

// logged is a record with its place and writer.
type logged struct {
	offset   int64
	record   record
	size     int // bytes
	producer string
	seqNo    int64
}

func newAssembly(from int64) *assembly {
	return &assembly{from: from, snapshots: map[string]*record{}}
}

// add takes the next record. When a snapshot is complete it returns it, and the records
// to apply to it.
func (a *assembly) add(l logged) (snapshot *record, rest []logged) {
	r := &l.record
	if r.Op != opSnapshot {
		a.records = append(a.records, l)
		return nil, nil
	}
	if r.Upto < a.from {
		return nil, nil // records that belong on top of it are gone
	}
	whole := a.snapshots[r.Snapshot]
	if whole == nil || r.Part == 0 {
		whole = &record{Op: opSnapshot, Upto: r.Upto, Deployment: r.Deployment}
		a.snapshots[r.Snapshot] = whole
	}
	if r.Part != whole.Part || r.Upto != whole.Upto {
		return nil, nil // its beginning is gone
	}
	whole.Part++
	whole.Queues = append(whole.Queues, r.Queues...)
	whole.Deleting = append(whole.Deleting, r.Deleting...)
	whole.Forgotten = append(whole.Forgotten, r.Forgotten...)
	whole.Tasks = append(whole.Tasks, r.Tasks...)
	if whole.Part < r.Parts {
		return nil, nil
	}
	at, _ := slices.BinarySearchFunc(a.records, whole.Upto, func(l logged, upto int64) int { return int(l.offset - upto) })
	return whole, a.records[at:]
}
