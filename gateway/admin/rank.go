package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// rankedGroups is how many blocked groups are compared for the first page.
const rankedGroups = 1000

// groupSource returns a page of blocked groups in the order of the admin API.
type groupSource = func(MessageQuery) (*BlockedGroupList, error)

// RankGroups returns a page of a list of blocked groups that begins with the most received ones. query.Limit must be
// positive.
//
// The first page has the top of the first 1,000 groups, or of those that are fetched before ctx ends. If more may
// follow them, note says so. The later pages have all other groups in the order of the admin API, because receive counts
// change between requests, and pages in their order would skip groups. Only RankGroups accepts the page tokens.
func RankGroups(ctx context.Context, query MessageQuery, fetch groupSource) (page *BlockedGroupList, note string, err error) {
	if query.PageToken == "" {
		return topGroups(ctx, query, fetch)
	}

	page, err = otherGroups(query, fetch)
	return page, "", err
}

func topGroups(ctx context.Context, query MessageQuery, fetch groupSource) (top *BlockedGroupList, note string, err error) {
	w := &Walk{Query: query, Limit: rankedGroups}
	for page, err := range Pages(w, fetch) {
		if err != nil && (top == nil || ctx.Err() == nil) {
			return nil, "", err
		}
		if err == nil {
			top = keepTop(top, page, query.Limit)
		}
		if ctx.Err() != nil {
			break
		}
	}

	top.NextPageToken = w.Query.PageToken
	if w.Found > int64(len(top.Groups)) { // The next page starts over, for the groups that were left out.
		var next groupCursor
		for i := range top.Groups {
			next.shown = append(next.shown, top.Groups[i].Message.Position())
		}
		top.NextPageToken = next.String()
	}

	if w.Query.PageToken != "" {
		note = fmt.Sprintf("Only the first %d blocked groups were ranked. Later ones may have more receives.", w.Found)
	}
	return top, note, nil
}

// keepTop merges the groups of earlier, which may be nil, into page, and keeps the most received ones.
func keepTop(earlier, page *BlockedGroupList, most int) *BlockedGroupList {
	if earlier != nil {
		page.Groups = append(earlier.Groups, page.Groups...)
	}

	slices.SortStableFunc(page.Groups, func(a, b BlockedGroup) int { return cmp.Compare(b.Message.ReceiveCount, a.Message.ReceiveCount) })
	page.Groups = slices.Delete(page.Groups, min(most, len(page.Groups)), len(page.Groups))
	return page
}

// otherGroups returns a page without the groups of the first one.
func otherGroups(query MessageQuery, fetch groupSource) (*BlockedGroupList, error) {
	cursor, err := parseGroupCursor(query.PageToken)
	if err != nil {
		return nil, err
	}

	query.PageToken = cursor.token
	page, err := fetch(query)
	if err != nil {
		return nil, err
	}

	page.Groups = slices.DeleteFunc(page.Groups, func(g BlockedGroup) bool { return slices.Contains(cursor.shown, g.Message.Position()) })
	if page.NextPageToken != "" {
		cursor.token = page.NextPageToken
		page.NextPageToken = cursor.String()
	}
	return page, nil
}

// groupCursor is where a ranked list continues.
type groupCursor struct {
	token string     // of the admin API; "" is its first page
	shown []Position // of the blocking messages on the ranked page
}

// cursorSeparator occurs in no token of the admin API, and means nothing to a shell.
const cursorSeparator = "."

// String returns the token of the admin API, followed by the partition and the offset of each position.
func (c groupCursor) String() string {
	fields := []string{c.token}
	for _, at := range c.shown {
		fields = append(fields, strconv.FormatInt(at.Partition, 10), strconv.FormatInt(at.Offset, 10))
	}
	return strings.Join(fields, cursorSeparator)
}

func parseGroupCursor(text string) (groupCursor, error) {
	fields := strings.Split(text, cursorSeparator)
	cursor := groupCursor{token: fields[0]}
	for pair := range slices.Chunk(fields[1:], 2) {
		var at Position
		if _, err := fmt.Sscan(strings.Join(pair, " "), &at.Partition, &at.Offset); err != nil {
			return cursor, badRequest("page_token is %s, which is not a valid page token", quoted(text))
		}
		cursor.shown = append(cursor.shown, at)
	}
	return cursor, nil
}
