package admin

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
)

// fakeGroups has the receive count of the blocked group at each offset, or 0 if there is none.
type fakeGroups []int

// fetch returns short pages, as a gateway may. A token is the offset at which its page begins.
func (f fakeGroups) fetch(query MessageQuery) (*BlockedGroupList, error) {
	if query.Ranked {
		return f.top(query.Limit), nil
	}

	const pageSize = 300
	page := new(BlockedGroupList)
	from, _ := strconv.Atoi(query.PageToken) // The first page has no token.
	for offset := from; offset < len(f); offset++ {
		if len(page.Groups) == min(query.Limit, pageSize) {
			page.NextPageToken = strconv.Itoa(offset)
			break
		}
		if f[offset] > 0 {
			page.Groups = append(page.Groups, BlockedGroup{Message: operator.Message{Offset: int64(offset), ReceiveCount: f[offset]}})
		}
	}
	return page, nil
}

func (f fakeGroups) top(limit int) *BlockedGroupList {
	page := new(BlockedGroupList)
	for offset, receives := range f {
		page.Groups = append(page.Groups, BlockedGroup{Message: operator.Message{Offset: int64(offset), ReceiveCount: receives}})
	}

	slices.SortStableFunc(page.Groups, func(a, b BlockedGroup) int { return cmp.Compare(b.Message.ReceiveCount, a.Message.ReceiveCount) })
	if len(page.Groups) > limit {
		page.Groups = page.Groups[:limit]
		page.NextPageToken = "0"
	}
	return page
}

func offsetsOf(page *BlockedGroupList) (offsets []int64) {
	for _, g := range page.Groups {
		offsets = append(offsets, g.Message.Offset)
	}
	return offsets
}

func TestRankGroupsSaysIfTheRankingIsIncomplete(t *testing.T) {
	for incomplete, wantNote := range map[bool]string{false: "", true: incompleteNote} {
		page, note, err := RankGroups(MessageQuery{Limit: 2}, func(query MessageQuery) (*BlockedGroupList, error) {
			page, err := fakeGroups{1, 5, 9}.fetch(query)
			page.RankingIncomplete = incomplete
			return page, err
		})
		testcheck.Must(t, err)
		if got := offsetsOf(page); !slices.Equal(got, []int64{2, 1}) || note != wantNote {
			t.Errorf("incomplete is %t: got %v and the note %q", incomplete, got, note)
		}
	}
}

// Between the pages, the failing groups are received again, and the groups that were shown are unblocked.
func TestRankedPagesReachEveryGroupOnce(t *testing.T) {
	for _, tt := range []struct {
		count, limit int
		unblock      bool
	}{{0, 10, false}, {10, 10, false}, {11, 10, false}, {1100, 70, false}, {1100, 70, true}, {2100, operator.MaxMessageLimit, false}} {
		groups := make(fakeGroups, tt.count)
		for i := range groups {
			groups[i] = 1 + i%7
		}

		shown := make([]int, tt.count)
		query := MessageQuery{Limit: tt.limit}
		for range 100 {
			page, _, err := RankGroups(query, groups.fetch)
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

func TestRankGroupsListsByPartitionIfTheRankingFails(t *testing.T) {
	fetch := func(query MessageQuery) (*BlockedGroupList, error) {
		if query.Ranked {
			return nil, ErrUnavailable
		}
		return fakeGroups{1, 5, 9}.fetch(query)
	}

	page, note, err := RankGroups(MessageQuery{Limit: 2}, fetch)
	testcheck.Must(t, err)
	if got := offsetsOf(page); !slices.Equal(got, []int64{0, 1}) || !strings.Contains(note, "listed by partition. The cause: the messages cannot be read.") {
		t.Errorf("the first page has %v and the note %q", got, note)
	}

	page, _, err = RankGroups(MessageQuery{Limit: 2, PageToken: page.NextPageToken}, fetch)
	testcheck.Must(t, err)
	if got := offsetsOf(page); !slices.Equal(got, []int64{2}) {
		t.Errorf("the second page has %v", got)
	}
}

func TestRankGroupsRejectsAnInvalidToken(t *testing.T) {
	for _, token := range []string{".", ".1", ".1.x", "a.1.2.3"} {
		if _, _, err := RankGroups(MessageQuery{Limit: 1, PageToken: token}, fakeGroups{}.fetch); !errors.Is(err, ErrInvalidQuery) {
			t.Errorf("%q: %v", token, err)
		}
	}
}
