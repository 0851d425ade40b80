package topicd

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// CommitOffset also sets the offsets of a partition's relatives. Each must be stored for its own partition.
func TestOffsetsOfRelativesSurviveACrash(t *testing.T) {
	for _, step := range []struct {
		partition, offset int64
		want              []int64
	}{
		{1, 1, []int64{3, 1, 0}},
		{0, 1, []int64{1, 0, 0}},
	} {
		fs := vfs.NewCrashableMem()
		control := NewControl()
		var crashed vfs.FS
		virtual(t, Options{FS: fs, Control: control, Profile: ProfileNewest}, func(t *testing.T, ts *testServer) {
			ts.createLineage(t, control)
			ts.commitOffsetOf(t, 1, 2)
			ts.commitOffsetOf(t, step.partition, step.offset)
			crashed = fs.CrashClone(vfs.CrashCloneCfg{})
		})

		virtual(t, Options{FS: crashed, Profile: ProfileNewest}, func(t *testing.T, ts *testServer) {
			ts.describe(t, "t") // The first description may be incomplete.
			if got := ts.offsets(t); !slices.Equal(got, step.want) {
				t.Errorf("after setting partition %d to %d, the offsets are %v, want %v", step.partition, step.offset, got, step.want)
			}
		})
	}
}
