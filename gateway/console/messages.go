package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/human"
)

const (
	messagesPerPage = 25
	// A list shows up to listedBodyBytes of each body. The page of a single message shows up to singleBodyBytes.
	listedBodyBytes = 4 << 10
	singleBodyBytes = 1 << 20
)

// messageList is a page of messages, and of the blocked groups of a FIFO queue.
type messageList struct {
	*search
	queue string
	Back  string // the link to return to after an action
	// FirstPage is the link that repeats the search, and Listed is the time of this one in Unix milliseconds.
	FirstPage string
	Listed    int64
	Invalid   string // why the selection was rejected
	Links     pageLinks
	Blocked   blockedGroups
	// Tickable means that the rows have checkboxes.
	Tickable bool
	// earlier counts the matches on the pages before this one.
	earlier int64
	// earlierUnreadable counts the bodies that the search for those pages could not read.
	earlierUnreadable int64
}

// Actions returns the bulk actions that the list offers as buttons.
func (*messageList) Actions() []operator.Action { return buttonActions() }

// Matched counts the matches of the whole search so far.
func (l *messageList) Matched() int64 { return l.earlier + l.Found }

// AllUnreadable counts the bodies that the whole search has been unable to read so far.
func (l *messageList) AllUnreadable() int64 { return l.earlierUnreadable + l.Unreadable }

// Link returns the link that exports the selected messages or applies an action to them. path is
// relative to the queue's page.
func (l *messageList) Link(path string) string {
	query := l.Query
	query.Limit = 0
	query.BodyLimit = 0
	query.PageToken = ""
	query.Newest = query.Newest && path == exportRoute
	return selectionLink(l.queue, path, query, l.FirstPage)
}

func selectionLink(queue, path string, query admin.MessageQuery, back string) string {
	params := query.Values()
	params.Set("back", back)
	return queuePath(queue) + "/" + path + "?" + params.Encode()
}

// pageLinks are the links of a list that is paged by tokens. "" means no link.
type pageLinks struct{ First, Next string }

func linksOf(r *http.Request, parameter, nextToken string) (links pageLinks) {
	if r.URL.Query().Has(parameter) && !polling(r) {
		links.First = with(r.URL, parameter, "", "progress", "", "earlier", "")
	}
	if nextToken != "" {
		links.Next = with(r.URL, parameter, nextToken, "progress", "")
	}
	return links
}

type message struct {
	operator.Message
	Queue string
	Shown shownBody
	// Back is the link to return to after an action on the message. If it is "", no actions are offered.
	Back string
	// Row is the value of the message's checkbox in a list, or "".
	Row string
	// searched is the query that found the message, for highlighting the matches.
	searched admin.MessageQuery
}

func newMessage(queue string, m operator.Message, query *admin.MessageQuery) message {
	return message{Message: m, Queue: queue, Shown: showBody(&m.Body, query.Contains), searched: *query}
}

// MatchedID and MatchedGroup return the message's ID or group if the search has asked for it, and otherwise "".
func (m message) MatchedID() string {
	if m.searched.ID == "" {
		return ""
	}
	return m.ID
}

func (m message) MatchedGroup() string { return human.Line(m.searched.Group) }

// MatchesAttribute reports whether the search has asked for an attribute.
func (m message) MatchesAttribute(name, dataType string) bool {
	asked, _ := url.ParseQuery(m.searched.Attributes) // The search has already validated the text.
	return asked.Has(name) || asked.Has(name+":"+dataType)
}

// Actions returns the actions that apply to the message.
func (m message) Actions() []operator.Action {
	return slices.DeleteFunc(buttonActions(), func(action operator.Action) bool { return !action.AppliesTo(&m.Message) })
}

// Link returns the link that applies an action to the message. path is relative to the queue's page.
func (m message) Link(path string) string {
	query := admin.MessageQuery{Partition: &m.Partition, Offset: m.Offset, Selection: admin.Selection{ID: m.ID}}
	if m.State == operator.StateDeleted { // The times tell whether two replays overlap.
		query.Since = m.Arrived
		query.Until = m.Arrived
	}
	return selectionLink(m.Queue, path, query, m.Back)
}

// Path returns the link to the message's own page.
func (m message) Path() string {
	path := fmt.Sprintf("%s/messages/%d/%d", queuePath(m.Queue), m.Partition, m.Offset)
	params := url.Values{}
	if m.State == operator.StateDeleted {
		params.Set("state", m.State)
	}
	if m.searched.Contains != "" {
		params.Set("highlight", m.searched.Contains)
	}
	return strings.TrimSuffix(path+"?"+params.Encode(), "?")
}

func (c *Console) messagesView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "messages"
	p.Tab = "messages"
	list, err := c.listMessages(ctx, r, p, "")
	p.Data = list
	if err != nil {
		return err
	}
	if !p.Queue.FIFO || list.Invalid != "" || polling(r) {
		return nil
	}
	if list.Query.Selection != (admin.Selection{}) && list.Query.Group == "" { // The groups would be unrelated to the search.
		return nil
	}
	list.Blocked, err = c.listBlockedGroups(ctx, r, p, &list.Query)
	return err
}

// listMessages returns the page of messages that the URL's parameters select. A non-empty state overrides the URL's
// state filter.
func (c *Console) listMessages(ctx context.Context, r *http.Request, p *page, state string) (*messageList, error) {
	list := &messageList{queue: p.Queue.Name, Back: p.Self, Listed: p.Queue.Time}
	list.FirstPage = with(r.URL, "after", "", "progress", "", "earlier", "")
	if polling(r) { // This request extends a list that began earlier.
		list.Back = list.FirstPage
	}
	_, _ = fmt.Sscan(p.Params.Get("earlier"), &list.earlier, &list.earlierUnreadable) // Empty on the first page.
	rows := make(map[operator.Position]string)
	query, err := c.parseQuery(r)
	if err == nil {
		query.State = cmp.Or(state, query.State)
		query.BodyLimit = listedBodyBytes
		source := c.messagesOf(ctx, r).notingRows(rows)
		list.search, err = c.search(r, admin.Walk{Query: query, Limit: messagesPerPage}, messagesPerPage, source)
	}
	if errors.Is(err, admin.ErrInvalidQuery) { // The form keeps what the user has entered.
		p.status = http.StatusBadRequest
		list.Invalid = describe(err)
		if found := searchProblems(err, p.Params); len(found) > 0 {
			p.SearchProblems = found
			list.Invalid = "Check the marked fields of the search."
		}
		return list, nil
	}
	if err != nil {
		return nil, err
	}
	if done := p.Params.Get("done"); done != "" && p.Params.Has("after") && list.Done && list.Found == 0 { // An action has emptied the last page.
		return nil, moved(withParameter(list.FirstPage, "done", done))
	}
	list.Tickable = !p.ReadOnly && query.State != operator.StateDeleted
	for i := range list.Messages {
		m := &list.Messages[i]
		if !p.ReadOnly {
			m.Back = list.Back
		}
		if list.Tickable {
			m.Row = rows[m.Position()]
		}
	}
	list.Links = linksOf(r, "after", list.Query.PageToken)
	if list.Links.Next != "" {
		list.Links.Next = withParameter(list.Links.Next, "earlier", fmt.Sprint(list.Matched(), list.AllUnreadable()))
	}
	return list, nil
}

// searchProblems assigns the error of a search to its field, and checks the other fields too.
func searchProblems(err error, params url.Values) problems {
	found, _ := errors.AsType[problems](atField(err, params))
	form := newInput(params)
	maps.Copy(form.problems, found)
	for _, field := range []string{"since", "until", "attribute", "partition"} {
		if _, err := admin.ParseMessageQuery(url.Values{field: params[field]}, time.Now()); err != nil {
			form.reject(field, "%s", describe(err))
		}
	}
	return form.problems
}

func (c *Console) messageView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "message"
	p.Tab = "messages"
	position := url.Values{"partition": {r.PathValue("partition")}, "offset": {r.PathValue("offset")}, "state": p.Params["state"]}
	query, err := admin.ParseMessageQuery(position, time.Now())
	if err != nil {
		return err
	}
	query.BodyLimit = singleBodyBytes
	found, err := c.search(r, admin.Walk{Query: query, Limit: 1}, 1, c.messagesOf(ctx, r))
	if err != nil {
		return err
	}
	if len(found.Messages) == 0 || found.Messages[0].Offset != query.Offset {
		return &failure{http.StatusNotFound, "The message is not in the queue", "It may have been deleted or moved, or it has expired."}
	}
	query.Contains = p.Params.Get("highlight")
	shown := newMessage(p.Queue.Name, found.Messages[0].Message, &query)
	switch {
	case shown.State == operator.StateDeleted:
		p.Tab = "replay"
	case isDeadLetter(shown.Message):
		p.Tab = "dead-letters"
	}
	if !p.ReadOnly {
		shown.Back = queuePath(p.Queue.Name) + "/" + p.Tab
	}
	p.Data = shown
	return nil
}
