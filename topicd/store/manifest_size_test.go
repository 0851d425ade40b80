package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
)

// Each flush adds the first and the last key of its table to the MANIFEST, so long keys stand in for a long uptime.
func TestManifestIsBounded(t *testing.T) {
	o := memOptions(vfs.NewMem())
	s := mustOpen(t, o)
	defer func() { testcheck.Must(t, s.Close()) }()

	path := strings.Repeat("p", 32<<10)
	for i := range 60 {
		apply(t, s, func(b *Batch) { b.PutEntry(path, fmt.Append(nil, i)) })
		testcheck.Must(t, s.db.Flush())
	}

	names, err := o.FS.List(o.Dir)
	testcheck.Must(t, err)
	var largest int64
	for _, name := range names {
		if info, err := o.FS.Stat(o.FS.PathJoin(o.Dir, name)); err == nil && strings.HasPrefix(name, "MANIFEST-") {
			largest = max(largest, info.Size())
		}
	}
	if largest == 0 || largest > 3<<19 {
		t.Errorf("the largest MANIFEST has %d bytes", largest)
	}
}
