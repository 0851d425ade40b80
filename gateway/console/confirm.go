package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
)

const (
	sampleSize = 5
	// maxPositionBytes bounds the encoded message positions of a confirmation page, so that they fit into its form.
	maxPositionBytes = maxFormBytes / 2
	// maxDestinations limits the drop-down list of destination queues. With more queues, the user types a name.
	maxDestinations = 1000
)

// confirmation is the data of the page that counts the selected messages and asks whether to apply an
// action to them. The page then shows the progress of the action.
type confirmation struct {
	Action    operator.Action
	Selection url.Values
	Ticked    int64   // number of checked rows, if the user selected by checkbox
	Search    *search // counts the selection; nil once the change has begun
	Shown     int64   // how many matching messages are shown as a sample
	// Positions encodes the offsets of the messages that this HTTP request has found. The page's form accumulates them, so
	// that the action applies to exactly the messages that the user confirms.
	Positions    string
	Preview      *admin.Preview // of all messages counted so far
	Warnings     []string
	Destinations destinations
	Copies       copyWarnings
	Oversize     string // the ID of the message that prevents an export
}

// isSingle reports whether a query identifies a single message, so that the search can stop at the first match.
func isSingle(query *admin.MessageQuery) bool { return query.ID != "" && query.Partition != nil }

func backLink(r *http.Request) string {
	return localLink(r.URL.Query().Get("back"), queuePath(queueName(r))+"/messages")
}

// pinTimes fixes a filter's time range, so that all HTTP requests of a search see the same messages. It makes relative
// times absolute, excludes future arrivals, and returns the resulting filter. If that changes the URL, the error is a
// redirect to the new one.
func (c *Console) pinTimes(r *http.Request, p *page, query *admin.MessageQuery) (url.Values, error) {
	now := c.opts.Catalog.LatestWriteTime().UnixMilli()
	openEnded := query.Until == 0 || query.Until > now
	if openEnded && !isSingle(query) {
		query.Until = now
	}
	selection := query.Values()
	selection.Del("page_token")
	pinned := with(r.URL, "since", selection.Get("since"), "until", selection.Get("until"))
	if pinned != p.Self && p.Failed == "" {
		return nil, moved(pinned)
	}
	return selection, nil
}

func (c *Console) confirmView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "change"
	p.Tab = "change"
	query, err := c.parseQuery(r)
	if err != nil {
		return err
	}
	action, known := operator.Find(r.PathValue("change"))
	if !known {
		return c.findUnescaped(r, errNoPage)
	}
	source := c.messagesOf(ctx, r)
	shown := &confirmation{Action: action, Shown: sampleSize, Preview: admin.NewPreview(action, p.Queue, source)}
	p.Data = shown
	if p.Progress() != nil {
		return nil
	}

	if p.Params.Has(paramTicked) {
		rows, err := tickedRows(r)
		if err != nil {
			return err
		}
		source = source.only(rows)
		shown.Ticked = int64(len(rows))
		shown.Shown = shown.Ticked
	} else if shown.Selection, err = c.pinTimes(r, p, &query); err != nil {
		return err
	}
	if action.Moves {
		shown.Destinations = c.destinationsOf(p.Queue)
	}
	if err := c.count(r, query, source, shown); err != nil {
		return err
	}

	p.keepChoices(shown.Search)
	if action.Moves && p.asksToConfirm(shown.Search) {
		shown.Copies = c.warnOfCopies(ctx, r, operator.Copies{To: p.Chosen("change", "to"), Origins: shown.Preview.Origins})
	}
	return nil
}

// asksToConfirm reports whether a search has ended with matches, so that the page asks the user to confirm the
// action.
func (p *page) asksToConfirm(s *search) bool { return s.More == "" && s.Found > 0 && !p.ReadOnly }

// count counts the messages that an action would affect, and collects their offsets. A long search continues in later
// HTTP requests.
func (c *Console) count(r *http.Request, query admin.MessageQuery, source pageSource, into *confirmation) (err error) {
	w := admin.Walk{Query: query}
	w.Query.BodyLimit = listedBodyBytes
	if isSingle(&query) {
		w.Limit = 1
	}
	state := parseCounted(r.URL.Query().Get("counted"), into.Preview)
	into.Search, err = c.search(r, w, into.Shown, func(query admin.MessageQuery) (*admin.MessageList, error) {
		if state.Count >= into.Shown {
			query.BodyLimit = 1
		}
		page, err := source(query)
		if err != nil {
			return nil, err
		}
		return page, state.Add(page)
	})
	if err != nil {
		return err
	}
	into.Positions = strings.Join(state.Positions, " ")
	state.bytes += len(into.Positions)
	if state.bytes > maxPositionBytes {
		return invalid("The selection is too scattered to be confirmed in the console. Narrow it, or use the command sqsgate messages.")
	}
	if into.Search.More != "" {
		into.Search.More = withParameter(into.Search.More, "counted", state.String())
	}
	into.Warnings = state.Consequences(formatZonedTime)
	return nil
}

// counted holds the running totals of a search for a confirmation page, which one HTTP request passes to the next in the URL.
type counted struct {
	*admin.Preview
	bytes int // encoded size of all message positions so far
}

func (c *counted) String() string {
	return fmt.Sprint(c.Count, c.InFlight, c.Skipped, c.Exhausted, c.Sourceless,
		c.Unreplayable, c.ReplayableSince, c.ReplayableUntil, c.Retention, c.Restored, c.bytes, c.Held, c.Gaps, c.HeldIsMinimum) + ";" + c.Origins.String()
}

func parseCounted(text string, into *admin.Preview) *counted {
	c := &counted{Preview: into}
	numbers, origins, _ := strings.Cut(text, ";")
	c.Origins, _ = operator.ParseOrigins(origins) // Cannot fail: Origins.String produced the text.

	_, _ = fmt.Sscan(numbers, &c.Count, &c.InFlight, &c.Skipped, &c.Exhausted, &c.Sourceless,
		&c.Unreplayable, &c.ReplayableSince, &c.ReplayableUntil, &c.Retention, &c.Restored, &c.bytes, &c.Held, &c.Gaps, &c.HeldIsMinimum) // Empty in the first request.
	return c
}

// destinations are the other queues that can take the messages of a queue.
type destinations struct {
	Names   []string
	TooMany bool // Names is truncated
}

func (c *Console) destinationsOf(source *admin.Queue) destinations {
	names := c.opts.Catalog.Select("", maxDestinations+1, func(q catalog.Queue) bool {
		return q.Name != source.Name && q.FIFO == source.FIFO && !receiveOnly(&q)
	})
	if len(names) > maxDestinations {
		return destinations{Names: names[:maxDestinations], TooMany: true}
	}
	return destinations{Names: names}
}

// Lacks reports whether the user has chosen a queue that is no longer listed. The list must keep that queue, or
// else the next attempt would use the default destination.
func (d destinations) Lacks(name string) bool { return name != "" && !slices.Contains(d.Names, name) }

// purgeView tells the user which messages could not be recovered by a replay after a purge. The purge dialog loads it
// each time it opens.
func (c *Console) purgeView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "purge"
	oldest, err := c.messagesOf(ctx, r)(admin.MessageQuery{Limit: 1, BodyLimit: 1})
	if err != nil {
		return err
	}
	retention := cmp.Or(p.Queue.ReplayPeriod(), time.Duration(oldest.ReplayPeriod)*time.Millisecond)
	start := "their arrival"
	if oldest.Restored > oldest.ReplayableSince {
		start = "their arrival or the restore of " + formatZonedTime(oldest.Restored)
	}
	p.Data = fmt.Sprintf("Messages that arrived before %s cannot be replayed afterwards. The others can be replayed until %s after %s, unless they expire first.",
		formatZonedTime(oldest.ReplayableSince), formatAge(retention.Round(time.Second).Seconds()), start)
	return nil
}
