package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
)

func TestNewDirectoriesSurviveAPowerFailure(t *testing.T) {
	for _, dir := range []string{"monday", "backups/week/monday", "/backups/monday/"} {
		on := func(disk vfs.FS) Options {
			o := memOptions(disk)
			o.Dir = dir
			return o
		}
		disks := map[string]*vfs.MemFS{"store": vfs.NewCrashableMem(), "backup": vfs.NewCrashableMem()}

		original := mustOpen(t, on(disks["store"]))
		written := &model{p: &testPartition{topic: 7}}
		testcheck.Must(t, written.put(0, 20).run(t.Context(), original))
		archive := archiveOf(t, original, func() {})
		testcheck.Must(t, original.Close())

		_, err := ReceiveBackup(t.Context(), on(disks["backup"]), opener(archive))
		testcheck.Must(t, err)

		for name, disk := range disks {
			t.Run(name+" in "+dir, func(t *testing.T) {
				reopened := mustOpen(t, on(disk.CrashClone(vfs.CrashCloneCfg{})))
				defer func() { testcheck.Must(t, reopened.Close()) }()
				verify(t, reopened, []*model{written}, []int64{20})
			})
		}
	}
}
