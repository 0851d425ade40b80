package admin

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sqsgate/internal/testcheck"
)

// fakeGroups has the receive count of the blocked group at each offset, or 0 if there is none.
type fakeGroups []int

// fetch returns short pages, as a gateway may. A token is the offset at which its page begins.
func (f fakeGroups) fetch(query MessageQuery) (*BlockedGroupList, error) {
	const pageSize = 300
	page := new(BlockedGroupList)
	from, _ := strconv.Atoi(query.PageToken) // The first page has no token.
	for offset := from; offset < len(f); offset++ {
		if len(page.Groups) == min(query.Limit, pageSize) {
			page.NextPageToken = strconv.Itoa(offset)
			break
		}
		if f[offset] > 0 {
			page.Groups = append(page.Groups, BlockedGroup{Message: Message{Offset: int64(offset), ReceiveCount: f[offset]}})
		}
	}
	return page, nil
}

func offsetsOf(page *BlockedGroupList) (offsets []int64) {
	for _, g := range page.Groups {
		offsets = append(offsets, g.Message.Offset)
	}
	return offsets
}

func TestRankGroupsBeginsWithTheMostReceived(t *testing.T) {
	for count, wantNote := range map[int]string{1000: "", 1001: "Only the first 1000 blocked groups were ranked. Later ones may have more receives."} {
		groups := slices.Repeat(fakeGroups{1}, count)
		groups[400] = 5
		groups[999] = 9

		page, note, err := RankGroups(t.Context(), MessageQuery{Limit: 4}, groups.fetch)
		testcheck.Must(t, err)
		if got := offsetsOf(page); !slices.Equal(got, []int64{999, 400, 0, 1}) || note != wantNote {
			t.Errorf("%d groups: got %v and the note %q", count, got, note)
		}
	}
}

// Between the pages, the failing groups are received again, and the groups that were shown are unblocked.
func TestRankedPagesReachEveryGroupOnce(t *testing.T) {
	for _, tt := range []struct {
		count, limit int
		unblock      bool
	}{{0, 10, false}, {10, 10, false}, {11, 10, false}, {1100, 70, false}, {1100, 70, true}, {2100, MaxMessageLimit, false}} {
		groups := make(fakeGroups, tt.count)
		for i := range groups {
			groups[i] = 1 + i%7
		}

		shown := make([]int, tt.count)
		query := MessageQuery{Limit: tt.limit}
		for range 100 {
			page, _, err := RankGroups(t.Context(), query, groups.fetch)
			testcheck.Must(t, err)
			if len(page.Groups) > tt.limit {
				t.Errorf("%+v: a page has %d groups", tt, len(page.Groups))
			}

			for i := range groups {
				groups[i] *= 1 + i%2
			}
			for _, offset := range offsetsOf(page) {
				shown[offset]++
				if tt.unblock {
					groups[offset] = 0
				}
			}

			query.PageToken = page.NextPageToken
			if query.PageToken == "" {
				break
			}
		}

		if wrong := slices.IndexFunc(shown, func(n int) bool { return n != 1 }); wrong >= 0 {
			t.Errorf("%+v: group %d was shown %d times", tt, wrong, shown[wrong])
		}
		if query.PageToken != "" {
			t.Errorf("%+v: the pages do not end", tt)
		}
	}
}

func TestRankGroupsAfterAFailedPage(t *testing.T) {
	groups := slices.Repeat(fakeGroups{1}, 500)
	for _, tt := range []struct {
		failingToken string
		timedOut     bool
		note         string // "" if the ranking fails
	}{{"300", true, "Only the first 300 "}, {"300", false, ""}, {"", true, ""}} {
		ctx, cancel := context.WithCancel(t.Context())
		_, note, err := RankGroups(ctx, MessageQuery{Limit: 10}, func(query MessageQuery) (*BlockedGroupList, error) {
			if query.PageToken != tt.failingToken {
				return groups.fetch(query)
			}
			if tt.timedOut {
				cancel()
			}
			return nil, ErrUnavailable
		})
		cancel()

		if errors.Is(err, ErrUnavailable) != (tt.note == "") || !strings.HasPrefix(note, tt.note) {
			t.Errorf("%+v: got the note %q and the error %v", tt, note, err)
		}
	}
}

func TestRankGroupsStopsWhenTheContextEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, note, err := RankGroups(ctx, MessageQuery{Limit: 10}, slices.Repeat(fakeGroups{1}, 500).fetch)
	if err != nil || !strings.HasPrefix(note, "Only the first 300 ") {
		t.Errorf("got the note %q and the error %v", note, err)
	}
}

func TestRankGroupsRejectsAnInvalidToken(t *testing.T) {
	for _, token := range []string{".", ".1", ".1.x", "a.1.2.3"} {
		if _, _, err := RankGroups(t.Context(), MessageQuery{Limit: 1, PageToken: token}, fakeGroups{}.fetch); !errors.Is(err, ErrInvalidQuery) {
			t.Errorf("%q: %v", token, err)
		}
	}
}
