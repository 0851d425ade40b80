package console

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/operator"
)

const (
	groupsPerPage = 10
	// groupsTime is how long a view keeps asking for blocked groups. Ranking them reads their bodies, which can be
	// large and wait for the read quota.
	groupsTime = 3 * time.Second
)

// blockedGroups is a page of the blocked groups of a FIFO queue.
type blockedGroups struct {
	Groups []blockedGroup
	Note   string // says that not all groups were ranked
	Links  pageLinks
}

type blockedGroup struct {
	admin.BlockedGroup
	First   message
	Release string // a link
}

// listBlockedGroups returns the requested page of the blocked groups in the group and the partition of a selection.
func (c *Console) listBlockedGroups(ctx context.Context, r *http.Request, p *page, selected *admin.MessageQuery) (list blockedGroups, err error) {
	fetch := func(query admin.MessageQuery) (*admin.BlockedGroupList, error) {
		return c.opts.Gateway.BlockedGroups(ctx, p.Queue.Name, query)
	}

	asking, cancel := context.WithTimeout(ctx, groupsTime)
	defer cancel()
	ranked := func(query admin.MessageQuery) (*admin.BlockedGroupList, error) {
		page, note, err := admin.RankGroups(asking, query, fetch)
		list.Note = cmp.Or(list.Note, note)
		return page, err
	}

	query := admin.MessageQuery{Group: selected.Group, Partition: selected.Partition, BodyLimit: listedBodyBytes, PageToken: p.Params.Get("groups_after")}
	w := &admin.Walk{Query: query, Limit: groupsPerPage}
	for page, err := range admin.Pages(w, ranked) {
		if err != nil {
			return list, err
		}
		for _, g := range page.Groups {
			list.Groups = append(list.Groups, newBlockedGroup(p, g, &query))
		}
		if asking.Err() != nil {
			break
		}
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
