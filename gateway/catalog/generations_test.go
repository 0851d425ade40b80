package catalog

import (
	"maps"
	"testing"
)

// folded also passes each state through a snapshot.
func TestPurgeRecordsRaiseGenerations(t *testing.T) {
	create := record{Op: opCreate, Name: "q.fifo", Incarnation: 1, FIFO: true, Bound: true}
	purge := func(shard int, after uint64, written int64) record {
		return record{Op: opPurge, Name: "q.fifo", Incarnation: 1, Shard: shard, After: after, written: written}
	}
	forget := record{Op: opForget, Name: "q.fifo", Incarnation: 1, Left: true, Restore: true}
	restore := record{Op: opCreate, Name: "q.fifo", Incarnation: 1, FIFO: true, Bound: true, Restore: true}
	successor := record{Op: opCreate, Name: "q.fifo", Incarnation: 2, FIFO: true}
	for name, tt := range map[string]struct {
		log  []record
		want map[int]uint64
	}{
		"to the write time":            {[]record{create, purge(0, 0, 500)}, map[int]uint64{0: 500}},
		"of one shard":                 {[]record{create, purge(0, 0, 500), purge(2, 0, 600)}, map[int]uint64{0: 500, 2: 600}},
		"even if the clock falls back": {[]record{create, purge(0, 0, 500), purge(0, 500, 400)}, map[int]uint64{0: 501}},
		"but not behind their retry":   {[]record{create, purge(0, 0, 500), purge(0, 0, 600)}, map[int]uint64{0: 500}},
		"which survive a restore":      {[]record{create, purge(0, 0, 500), forget, restore}, map[int]uint64{0: 500}},
		"of one incarnation":           {[]record{create, purge(0, 0, 500), forget, successor, purge(0, 0, 600)}, nil},
	} {
		e, ok := folded(t, tt.log...).queues["q.fifo"]
		if !ok || !maps.Equal(e.generations, tt.want) {
			t.Errorf("%s: the generations are %v, %t; want %v", name, e.generations, ok, tt.want)
		}
	}
}
