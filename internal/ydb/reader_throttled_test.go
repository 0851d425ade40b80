package ydb_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// A session whose read waits for the quota responds to nothing, like a dead one. How long it is kept depends on
// whether a quota can be the cause.
func TestSilenceThatAQuotaExplains(t *testing.T) {
	for name, c := range map[string]struct {
		writeSpeed int64
		req        ydb.ReadRequest
		large      bool
		limit      time.Duration
	}{
		"backlog":            {1 << 20, ydb.ReadRequest{Credit: 1}, true, 65 * time.Second},
		"little to read":     {1 << 20, ydb.ReadRequest{Credit: 1}, false, 10 * time.Second},
		"low quota":          {128 << 10, ydb.ReadRequest{Credit: 1}, true, 200 * time.Second},
		"backlog, no credit": {1 << 20, ydb.ReadRequest{}, true, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withTopic(t, func(t *testing.T, f *fixture) {
				resp, err := f.conn.Topics().AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
					Path: topic, SetPartitionWriteSpeedBytesPerSecond: &c.writeSpeed,
				})
				testcheck.Must(f.t, ydb.Operation(resp.GetOperation(), err, nil))
				if c.large {
					f.writeMany(2, make([]byte, ydb.BacklogBytes))
				}
				credit := c.req.Credit
				c.req.Credit = 0
				reader := f.open(c.req)
				f.control.Silence("StreamRead", "")
				reader.Grant(credit)
				began := time.Now()
				_, _, err = reader.Read()
				if took := time.Since(began); !errors.Is(err, ydb.ErrNoResponse) || took != c.limit {
					t.Errorf("%v after %v, want ErrNoResponse after %v", err, took, c.limit)
				}
			})
		})
	}
}

// The size of a read is only estimated, so small reads are not abandoned for ever.
func TestThirdSilentSessionIsKept(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		for i, want := range []time.Duration{10 * time.Second, 10 * time.Second, 65 * time.Second} {
			reader := f.open(ydb.ReadRequest{})
			f.control.Silence("StreamRead", "")
			reader.Grant(1)
			began := time.Now()
			_, _, err := reader.Read()
			if took := time.Since(began); !errors.Is(err, ydb.ErrNoResponse) || took != want {
				t.Errorf("session %d: %v after %v, want ErrNoResponse after %v", i+1, err, took, want)
			}
		}
	})
}

func TestSmallReadWaitsForTheDebtOfAnotherSession(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.writeMany(1, make([]byte, ydb.BacklogBytes))
		f.writeMany(20, []byte("x"))
		_, _, err := f.open(ydb.ReadRequest{Offset: 3, Credit: 1}).Read()
		if err != nil {
			t.Fatal(err)
		}
		reader := f.open(ydb.ReadRequest{Offset: 23})
		f.control.Silence("StreamRead", "")
		reader.Grant(1)
		began := time.Now()
		_, _, err = reader.Read()
		if took := time.Since(began); !errors.Is(err, ydb.ErrNoResponse) || took < time.Minute {
			t.Errorf("%v after %v, want ErrNoResponse after a minute", err, took)
		}
	})
}

func TestSessionAtTheEndWaitsOnlyForARecentDebt(t *testing.T) {
	for age, want := range map[time.Duration]time.Duration{0: 65 * time.Second, 30 * time.Second: 10 * time.Second} {
		withTopic(t, func(t *testing.T, f *fixture) {
			f.writeMany(1, make([]byte, ydb.BacklogBytes))
			_, _, err := f.open(ydb.ReadRequest{Offset: 3, Credit: 1}).Read()
			testcheck.Must(t, err)
			testcheck.Sleep(age)
			reader := f.open(ydb.ReadRequest{Offset: 4})
			f.control.Silence("StreamRead", "")
			reader.Grant(1)
			began := time.Now()
			_, _, err = reader.Read()
			if took := time.Since(began); !errors.Is(err, ydb.ErrNoResponse) || took != want {
				t.Errorf("debt of %v ago: %v after %v, want ErrNoResponse after %v", age, err, took, want)
			}
		})
	}
}

// The session was opened before the backlog was written, so only the size of a response shows it.
func TestLargeResponseSuggestsThrottling(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		reader := f.open(ydb.ReadRequest{Offset: 3, Credit: 1 << 20})
		f.writeMany(1, make([]byte, ydb.BacklogBytes))
		_, _, err := reader.Read()
		testcheck.Must(f.t, err)
		f.control.Silence("StreamRead", "")
		began := time.Now()
		_, _, err = reader.Read()
		if took := time.Since(began); !errors.Is(err, ydb.ErrNoResponse) || took < time.Minute {
			t.Errorf("%v after %v, want ErrNoResponse after a minute", err, took)
		}
	})
}

func TestRecordWithoutACodecIsRaw(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.onData(func(m *Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
			m = proto.CloneOf(m)
			m.GetReadResponse().GetPartitionData()[0].GetBatches()[0].Codec = 0
			return topicd.Fault{Response: m}
		})
		m, _, err := f.source.At(t.Context(), 0)
		if err != nil || m.Codec != int32(Ydb_Topic.Codec_CODEC_RAW) {
			t.Errorf("codec %d, %v, want raw", m.Codec, err)
		}
	})
}

func TestReadFromHasAMargin(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		var sent time.Time
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient); m.GetInitRequest() != nil {
				sent = m.GetInitRequest().GetTopicsReadSettings()[0].GetReadFrom().AsTime()
			}
			return topicd.Fault{}
		})
		for since, want := range map[int64]int64{5500: 4500, 1: 0} {
			f.open(ydb.ReadRequest{Since: time.UnixMilli(since)})
			if sent.UnixMilli() != want {
				t.Errorf("read_from is %d ms for %d ms, want %d", sent.UnixMilli(), since, want)
			}
		}
	})
}
