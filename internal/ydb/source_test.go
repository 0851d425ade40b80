package ydb_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func TestTail(t *testing.T) {
	for name, tc := range map[string]struct{ recent, size, sessions int }{
		"nothing recent":    {0, 1, 1},
		"a few":             {5, 1, 1},
		"too many bytes":    {5, 100 << 10, 3},
		"too many messages": {1100, 1, 3},
	} {
		t.Run(name, func(t *testing.T) {
			withTopic(t, func(t *testing.T, f *fixture) {
				testcheck.Sleep(time.Hour)
				since := time.Now()
				var want, got []int64
				for i := range tc.recent {
					want = append(want, int64(3+i))
				}
				if tc.recent > 0 {
					f.writeMany(tc.recent, make([]byte, tc.size))
				}
				sessions := 0
				f.control.Intercept(func(p topicd.Passing) topicd.Fault {
					if m, ok := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient); ok && m.GetInitRequest() != nil {
						sessions++
					}
					return topicd.Fault{}
				})
				testcheck.Must(f.t, f.source.Tail(t.Context(), 1, since, func(m *ydb.Message) { got = append(got, m.Offset) }))
				if !slices.Equal(got, want) || sessions != tc.sessions {
					t.Errorf("read %v in %d sessions, want %v in %d", got, sessions, want, tc.sessions)
				}
			})
		})
	}
}
