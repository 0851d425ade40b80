package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
)

const (
	groupsPerPage = 10
	// groupsTime limits how long a page spends fetching blocked FIFO groups. Finding the groups with the most
	// receives may take rankingTime of that total.
	groupsTime  = 5 * time.Second
	rankingTime = 3500 * time.Millisecond
)

// blockedGroups is a page of the blocked groups of a FIFO queue.
type blockedGroups struct {
	Groups []blockedGroup
	Note   string // warns that the sorting by receive count missed some groups
	Links  pageLinks
	// Failure says why the list is missing or short.
	Failure string
}

// HasPoison reports whether the page has a group that may be blocked by a poison message.
func (l blockedGroups) HasPoison() bool {
	return slices.ContainsFunc(l.Groups, func(g blockedGroup) bool { return g.MaybePoison })
}

type blockedGroup struct {
	admin.BlockedGroup
	First   message
	Release string // a link
}

// listBlockedGroups returns a page of blocked FIFO groups, filtered by the query's group and partition. It fails only
// for an invalid request. Other errors go into list.Failure, so that the rest of the page can still be shown.
func (c *Console) listBlockedGroups(ctx context.Context, r *http.Request, p *page, selected *admin.MessageQuery) (list blockedGroups, err error) {
	ctx, cancel := context.WithTimeout(ctx, groupsTime)
	defer cancel()
	ranking, cancelRanking := context.WithTimeout(ctx, rankingTime)
	defer cancelRanking()

	fetch := func(query admin.MessageQuery) (*admin.BlockedGroupList, error) {
		if query.Ranked {
			return c.opts.Gateway.BlockedGroups(ranking, p.Queue.Name, query)
		}
		return c.opts.Gateway.BlockedGroups(ctx, p.Queue.Name, query)
	}
	ranked := func(query admin.MessageQuery) (*admin.BlockedGroupList, error) {
		page, note, err := admin.RankGroups(query, fetch)
		if err == nil {
			list.Note = cmp.Or(list.Note, note)
		}
		return page, err
	}

	query := admin.MessageQuery{Group: selected.Group, Partition: selected.Partition, BodyLimit: listedBodyBytes, PageToken: p.Params.Get("groups_after")}
	w := &admin.Walk{Query: query, Limit: groupsPerPage}
	for page, err := range w.Pages(ranked) {
		if errors.Is(err, admin.ErrInvalidQuery) {
			return list, err
		}
		if err != nil {
			list.Failure = describe(err)
			break
		}

		for _, g := range page.Groups {
			list.Groups = append(list.Groups, newBlockedGroup(p, g, &query))
		}
		if ranking.Err() != nil {
			break
		}
	}

	if len(list.Groups) > 0 { // Each group shows the body of its first message.
		c.recordPeek(r, &query, len(list.Groups))
	}
	list.Links = linksOf(r, "groups_after", w.Query.PageToken)
	return list, nil
}

func newBlockedGroup(p *page, g admin.BlockedGroup, query *admin.MessageQuery) blockedGroup {
	release, _ := operator.Find(operator.Release)
	blocking := admin.MessageQuery{Group: g.Group, State: g.Message.State}
	return blockedGroup{
		BlockedGroup: g,
		First:        newMessage(p.Queue.Name, g.Message, query),
		Release:      selectionLink(p.Queue.Name, release.Route(), blocking, p.Self),
	}
}
