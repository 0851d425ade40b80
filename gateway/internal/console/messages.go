package console

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"sqsgate/gateway/admin"
)

const (
	messagesPerPage = 25
	groupsPerPage   = 10
	// A list shows listedBodyBytes of each body, and the page of one message singleBodyBytes.
	listedBodyBytes = 4 << 10
	singleBodyBytes = 1 << 20
)

// messageList is a page of messages, and of the blocked groups of a FIFO queue.
type messageList struct {
	State, Group, Partition string // the filter
	Messages                []message
	Links                   pageLinks
	Blocked                 []blockedGroup
	BlockedLinks            pageLinks
}

// pageLinks are the links of a list that is paged by tokens. "" means no link.
type pageLinks struct{ First, Next string }

func linksOf(r *http.Request, parameter, nextToken string) (links pageLinks) {
	if r.URL.Query().Has(parameter) {
		links.First = with(r.URL, parameter, "")
	}
	if nextToken != "" {
		links.Next = with(r.URL, parameter, nextToken)
	}
	return links
}

type message struct {
	admin.Message
	Queue string
	Shown shownBody
}

// Path returns the path of the message's own page.
func (m message) Path() string {
	return fmt.Sprintf("%s/messages/%d/%d", queuePath(m.Queue), m.Partition, m.Offset)
}

type blockedGroup struct {
	admin.BlockedGroup
	First message
}

func (c *Console) messagesView(ctx context.Context, r *http.Request, p *page) error {
	p.template, p.Tab = "messages", "messages"
	list, query, err := c.listMessages(ctx, r, p.Queue.Name)
	if err != nil {
		return err
	}
	p.Data = list
	if !p.Queue.FIFO {
		return nil
	}
	query.State, query.Limit, query.PageToken = "", groupsPerPage, r.URL.Query().Get("groups_after")
	blocked, err := c.opts.Gateway.BlockedGroups(ctx, p.Queue.Name, query)
	if err != nil {
		return err
	}
	for _, g := range blocked.Groups {
		list.Blocked = append(list.Blocked, blockedGroup{g, message{g.Message, p.Queue.Name, showBody(&g.Message.Body)}})
	}
	list.BlockedLinks = linksOf(r, "groups_after", blocked.NextPageToken)
	return nil
}

// listMessages returns the page of messages that the request's parameters select.
func (c *Console) listMessages(ctx context.Context, r *http.Request, queue string) (*messageList, admin.MessageQuery, error) {
	params := r.URL.Query()
	list := &messageList{State: params.Get("state"), Group: params.Get("group"), Partition: params.Get("partition")}
	query := admin.MessageQuery{State: list.State, Group: list.Group, Limit: messagesPerPage, BodyLimit: listedBodyBytes, PageToken: params.Get("after")}
	if list.Partition != "" {
		id, err := position("partition", list.Partition)
		if err != nil {
			return nil, query, err
		}
		query.Partition = &id
	}
	found, err := c.peek(ctx, r, queue, query)
	if err != nil {
		return nil, query, err
	}
	for _, m := range found.Messages {
		list.Messages = append(list.Messages, message{m, queue, showBody(&m.Body)})
	}
	list.Links = linksOf(r, "after", found.NextPageToken)
	return list, query, nil
}

// peek reads messages and records that in the audit log.
func (c *Console) peek(ctx context.Context, r *http.Request, queue string, query admin.MessageQuery) (*admin.MessageList, error) {
	found, err := c.opts.Gateway.Messages(ctx, queue, query)
	if err == nil {
		c.opts.Audit.Record(c.event(r, "PeekMessages", queue))
	}
	return found, err
}

func (c *Console) messageView(ctx context.Context, r *http.Request, p *page) error {
	p.template, p.Tab = "message", "messages"
	partition, err := position("partition", r.PathValue("partition"))
	if err != nil {
		return err
	}
	offset, err := position("offset", r.PathValue("offset"))
	if err != nil {
		return err
	}
	found, err := c.peek(ctx, r, p.Queue.Name, admin.MessageQuery{Partition: &partition, Offset: offset, Limit: 1, BodyLimit: singleBodyBytes})
	if err != nil {
		return err
	}
	if len(found.Messages) == 0 || found.Messages[0].Offset != offset {
		return &failure{http.StatusNotFound, "The message is not in the queue", "It may have been deleted or moved, or it has expired."}
	}
	p.Data = message{found.Messages[0], p.Queue.Name, showBody(&found.Messages[0].Body)}
	return nil
}

// position parses a partition ID or an offset.
func position(name, text string) (int64, error) {
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return 0, invalid("The %s %.64q is not a number from 0 up.", name, text)
	}
	return int64(n), nil
}
