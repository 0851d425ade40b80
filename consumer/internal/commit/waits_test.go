package commit

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

// A commit that the server never confirms ends its session in time, even if it stops being due meanwhile.
func TestCommitWaitOutlastsDueCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waits := newCommitWaits()
		if _, err := waits.update(map[int64]int64{0: 20}); err != nil {
			t.Fatal(err)
		}
		testcheck.Sleep(time.Second)
		left, err := waits.update(nil)
		if want := commitTimeout - time.Second; left != want || err != nil {
			t.Fatalf("the session has %v left, %v; want %v", left, err, want)
		}
		testcheck.Sleep(left)
		if _, err := waits.update(nil); !errors.Is(err, ydb.ErrNoResponse) {
			t.Errorf("got %v, want %v", err, ydb.ErrNoResponse)
		}
	})
}
