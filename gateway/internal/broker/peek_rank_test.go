package broker

import (
	"context"
	"slices"
	"testing"

	"sqsgate/consumer"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/internal/operator"
)

// ownerWithoutRanking returns short pages in order of offset. It fails from an offset on.
func ownerWithoutRanking(receives []uint32, failsAt int64) pageSource {
	return func(_ context.Context, _ *Queue, p forward.Peek) (*Page, error) {
		if p.Offset >= failsAt {
			return nil, consumer.ErrUnavailable
		}

		page := new(Page)
		for offset := p.Offset; offset < int64(len(receives)); offset++ {
			if len(page.Entries) == min(p.Max, 300) {
				page.Next = &consumer.Position{Offset: offset}
				break
			}
			page.Entries = append(page.Entries, PageEntry{Message: operator.Message{Offset: offset}, Receives: receives[offset]})
		}
		return page, nil
	}
}

func TestRankingOfAnOwnerThatIgnoresIt(t *testing.T) {
	for _, tt := range []struct {
		groups     int
		failsAt    int64
		want       []int64
		incomplete bool
	}{{1000, 2000, []int64{999, 400, 0}, false}, {1001, 2000, []int64{999, 400, 0}, true}, {1000, 500, []int64{400, 0, 1}, true}} {
		receives := slices.Repeat([]uint32{1}, tt.groups)
		receives[400] = 5
		receives[999] = 9

		var r shardRanking
		r.ask(t.Context(), forward.Peek{Ranked: true, CountOnly: true, Max: 3}, ownerWithoutRanking(receives, tt.failsAt))

		var got []int64
		for i := range r.entries {
			got = append(got, r.entries[i].Message.Offset)
		}
		if !slices.Equal(got, tt.want) || r.incomplete != tt.incomplete || r.counted || !r.more || r.err != nil {
			t.Errorf("%+v: got %v; incomplete %t, counted %t, more %t, error %v", tt, got, r.incomplete, r.counted, r.more, r.err)
		}
	}
}
