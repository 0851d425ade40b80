package replica

import (
	"maps"
	"testing"
)

// folded also passes each state through a snapshot.
func TestPurgeRecordsRaiseGenerations(t *testing.T) {
	create := Record{Op: OpCreate, Name: "q.fifo", Incarnation: 1, FIFO: true, Bound: true}
	purge := func(shard int, after uint64, written int64) Record {
		return Record{Op: OpPurge, Name: "q.fifo", Incarnation: 1, Shard: shard, After: after, written: written}
	}
	forget := Record{Op: OpForget, Name: "q.fifo", Incarnation: 1, Left: true, Restore: true}
	restore := Record{Op: OpCreate, Name: "q.fifo", Incarnation: 1, FIFO: true, Bound: true, Restore: true}
	successor := Record{Op: OpCreate, Name: "q.fifo", Incarnation: 2, FIFO: true}
	for name, tt := range map[string]struct {
		log  []Record
		want map[int]uint64
	}{
		"to the write time":            {[]Record{create, purge(0, 0, 500)}, map[int]uint64{0: 500}},
		"of one shard":                 {[]Record{create, purge(0, 0, 500), purge(2, 0, 600)}, map[int]uint64{0: 500, 2: 600}},
		"even if the clock falls back": {[]Record{create, purge(0, 0, 500), purge(0, 500, 400)}, map[int]uint64{0: 501}},
		"but not behind their retry":   {[]Record{create, purge(0, 0, 500), purge(0, 0, 600)}, map[int]uint64{0: 500}},
		"which survive a restore":      {[]Record{create, purge(0, 0, 500), forget, restore}, map[int]uint64{0: 500}},
		"of one incarnation":           {[]Record{create, purge(0, 0, 500), forget, successor, purge(0, 0, 600)}, nil},
	} {
		e, ok := folded(t, tt.log...).queues["q.fifo"]
		if !ok || !maps.Equal(e.generations, tt.want) {
			t.Errorf("%s: the generations are %v, %t; want %v", name, e.generations, ok, tt.want)
		}
	}
}
