package ydb_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/turns"
)

// busyBound returns a bound whose whole budget is taken for some multiple of turns.Timeout.
func busyBound(timeouts int) ydb.ReadBound {
	bound := ydb.ReadBound{Budget: turns.New(ydb.BacklogBytes), Cluster: true}
	occupy(bound, timeouts)
	return bound
}

func occupy(bound ydb.ReadBound, timeouts int) {
	for range timeouts {
		bound.Budget.Request(turns.Read{Topic: topic, Bytes: ydb.BacklogBytes, Cancel: func() {}}, func() {})
	}
}

func (f *fixture) writeBacklog() { f.writeMany(32, make([]byte, ydb.BacklogBytes/16)) }

func (f *fixture) timeToRead(reader *ydb.Reader) time.Duration {
	f.t.Helper()
	began := time.Now()
	reader.Grant(1 << 20)
	_, _, err := reader.Read()
	testcheck.Must(f.t, err)
	return time.Since(began)
}

// The wait is longer than any for which the server may withhold messages.
func TestBacklogWaitsForItsTurn(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.writeBacklog()
		bound := busyBound(40)
		reader := f.open(ydb.ReadRequest{Bound: bound})
		if took := f.timeToRead(reader); took != 40*turns.Timeout {
			t.Errorf("the read took %v, want %v", took, 40*turns.Timeout)
		}

		if bound.Budget.Used() == 0 {
			t.Error("the turn has ended before the response was processed")
		}
		reader.Processed()
		if used := bound.Budget.Used(); used != 0 || reader.Credit() <= 0 {
			t.Errorf("at the end of the log, the reader holds %d bytes and has a credit of %d", used, reader.Credit())
		}
	})
}

func TestSmallReadNeedsNoTurn(t *testing.T) {
	for name, c := range map[string]struct {
		messageBytes int64
		limit        time.Duration
	}{
		"the size is known":        {10, 0},
		"the size must be sampled": {0, 100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			withTopic(t, func(t *testing.T, f *fixture) {
				f.writeMany(100, make([]byte, 10))
				bound := busyBound(1)
				bound.MessageBytes = c.messageBytes
				if took := f.timeToRead(f.open(ydb.ReadRequest{Bound: bound})); took > c.limit {
					t.Errorf("the read took %v, want at most %v", took, c.limit)
				}
			})
		})
	}
}

// A session without credit is not told of new messages.
func TestPausedReaderChecksForABacklog(t *testing.T) {
	for name, want := range map[string]time.Duration{"none": 0, "a backlog": turns.Timeout} {
		t.Run(name, func(t *testing.T) {
			withTopic(t, func(t *testing.T, f *fixture) {
				bound := busyBound(0)
				bound.MessageBytes = ydb.BacklogBytes / 16
				reader := f.open(ydb.ReadRequest{Bound: bound})
				if want > 0 {
					f.writeBacklog()
				}
				testcheck.Sleep(2 * time.Second)

				occupy(bound, 1)
				if took := f.timeToRead(reader); took != want {
					t.Errorf("the read took %v, want %v", took, want)
				}
			})
		})
	}
}

func TestClosedReadersHoldNoTurn(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.writeBacklog()
		bound := busyBound(0)
		reading := f.open(ydb.ReadRequest{Bound: bound, Credit: 1})
		waiting := f.open(ydb.ReadRequest{Bound: bound, Credit: 1})
		if !reading.MayBeReading() || waiting.MayBeReading() {
			t.Errorf("reading: %v and %v, want only the first", reading.MayBeReading(), waiting.MayBeReading())
		}

		waiting.Close()
		reading.Close()
		if used := bound.Budget.Used(); used != 0 {
			t.Errorf("%d bytes are still used", used)
		}
	})
}
