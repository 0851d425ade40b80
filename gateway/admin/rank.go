package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sqsgate/gateway/operator"
)

// These notes warn that the first page may lack the groups with the highest receive counts.
const (
	incompleteNote = "Not all blocked groups could be ranked. Others may have more receives. Select one partition to rank fewer groups."
	unrankedNote   = "The blocked groups could not be ranked, so they are listed by partition. The cause: %v."
)

// groupSource returns a page of blocked groups from the admin API.
type groupSource = func(MessageQuery) (*BlockedGroupList, error)

// RankGroups returns a page of blocked FIFO groups, beginning with those whose blocking messages have the
// highest receive counts.
//
// The gateway sorts the first page by receive count. If it cannot, the page is in the default order, and the returned
// note says so. The later pages have all other groups in the default order, because receive counts change between
// requests, and paging by receive count would skip groups. Only RankGroups accepts the page tokens.
func RankGroups(query MessageQuery, fetch groupSource) (page *BlockedGroupList, note string, err error) {
	if query.PageToken == "" {
		return topGroups(query, fetch)
	}

	page, err = otherGroups(query, fetch)
	return page, "", err
}

func topGroups(query MessageQuery, fetch groupSource) (top *BlockedGroupList, note string, err error) {
	ranked := query
	ranked.Ranked = true
	top, err = fetch(ranked)
	if err != nil { // Sorting was too slow. Any other error recurs in the unsorted request.
		note = fmt.Sprintf(unrankedNote, err)
		top, err = fetch(query)
		return top, note, err
	}

	if top.NextPageToken != "" {
		next := groupCursor{token: top.NextPageToken}
		for i := range top.Groups {
			next.shown = append(next.shown, top.Groups[i].Message.Position())
		}
		top.NextPageToken = next.String()
	}

	if top.RankingIncomplete {
		note = incompleteNote
	}
	return top, note, nil
}

// otherGroups returns a later page of blocked groups. It omits the groups that the first page has shown.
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

// groupCursor is the position at which the list of blocked groups from RankGroups continues.
type groupCursor struct {
	token string              // page token of the admin API; "" for its first page
	shown []operator.Position // positions of the blocking messages that the first page has shown
}

// cursorSeparator separates the parts of a groupCursor. It occurs in no token of the admin API, and means nothing to
// a shell.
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
		var at operator.Position
		if _, err := fmt.Sscan(strings.Join(pair, " "), &at.Partition, &at.Offset); err != nil {
			return cursor, badRequest("page_token is %s, which is not a valid page token", quoted(text))
		}
		cursor.shown = append(cursor.shown, at)
	}
	return cursor, nil
}
