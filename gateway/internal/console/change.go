package console

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/operator"
)

const (
	actionReplay = "replay"
	sampleSize   = 5
	// fieldTally and the field "after" carry a change from one step to the next.
	fieldTally = "tally"
)

// errUnfinished is returned by an action that has more steps. The page posts its form again.
var errUnfinished = errors.New("the change is unfinished")

// confirmable returns the action that a page confirms. A replay has the same page as the actions of the table.
func confirmable(name string) (operator.Action, bool) {
	if name != actionReplay {
		return operator.Find(name)
	}
	return operator.Action{
		Name: actionReplay, Moves: true,
		Confirmation: "The deleted messages are sent again as new messages, so consumers get them a second time.",
	}, true
}

// buttonActions returns the actions in the order of their buttons. The destructive ones come last.
func buttonActions() []operator.Action {
	var harmless, destructive []operator.Action
	for _, action := range operator.Actions() {
		if action.Destructive {
			destructive = append(destructive, action)
		} else {
			harmless = append(harmless, action)
		}
	}
	return append(harmless, destructive...)
}

// tally is what a change has done so far.
type tally struct {
	action                      string
	changed, inFlight, noSource int64
}

func (t tally) String() string { return fmt.Sprint(t.action, " ", t.changed, t.inFlight, t.noSource) }

func parseTally(text string) (t tally, ok bool) {
	_, err := fmt.Sscan(text, &t.action, &t.changed, &t.inFlight, &t.noSource)
	_, known := operator.Find(t.action)
	return t, err == nil && known
}

// Summary returns the tally in sentences.
func (t tally) Summary() string {
	action, _ := operator.Find(t.action) // A change whose first step has failed has none.
	text := action.PastTense + " " + formatMessages(t.changed) + "."
	if t.inFlight > 0 {
		text += " Skipped " + formatMessages(t.inFlight) + " in flight."
	}
	if t.noSource > 0 {
		text += " Skipped " + formatMessages(t.noSource) + " without an existing source queue."
	}
	return text
}

// change is the data of the page that confirms a change of messages, and then shows its progress.
type change struct {
	Action    operator.Action
	Back      string
	Selection url.Values
	Search    *search // counts the selection; nil once the change has begun
	Shown     int64   // the size of the sample
	Tally     tally
}

// isSingle reports whether a query is the link of one message, so that the first match ends it.
func isSingle(query *admin.MessageQuery) bool { return query.ID != "" && query.Partition != nil }

func backLink(r *http.Request) string {
	return localLink(r.URL.Query().Get("back"), queuePath(queueName(r))+"/messages")
}

func (c *Console) changeView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "change"
	p.Tab = "change"
	query, err := parseQuery(r)
	if err != nil {
		return err
	}
	action, known := confirmable(r.PathValue("change"))
	if !known {
		return c.findUnescaped(r, errNoPage)
	}
	if action.Name == actionReplay {
		query.State = admin.MessageDeleted
	}
	ch := &change{Action: action, Back: backLink(r), Shown: sampleSize}
	most := int64(math.MaxInt64)
	now := time.Now().UnixMilli()
	if isSingle(&query) {
		most = 1
	} else if query.Until == 0 || query.Until > now {
		query.Until = now
	}
	p.Data = ch
	ch.Selection = query.Values()
	ch.Selection.Del("page_token")
	if p.form.Has(fieldTally) {
		ch.Tally, _ = parseTally(p.form.Get(fieldTally))
		return nil
	}
	// The form posts to this URL. Fixed times keep later arrivals out of what the user has confirmed.
	fixed := with(r.URL, "since", ch.Selection.Get("since"), "until", ch.Selection.Get("until"))
	if fixed != p.Self && p.Failed == "" {
		return moved(fixed)
	}
	query.BodyLimit = previewRunes
	ch.Search, err = c.search(ctx, r, query, sampleSize, most)
	return err
}

// changeMessages runs a step of the change that the URL describes, and keeps its progress in the form.
func (c *Console) changeMessages(r *http.Request, form url.Values) (string, error) {
	query, err := parseQuery(r)
	if err != nil {
		return "", err
	}
	edit := admin.Edit{MessageQuery: query, Action: r.PathValue("change"), To: form.Get("to")}
	edit.Limit = admin.MaxMessageLimit
	if isSingle(&query) {
		edit.Limit = 1
	}
	done, continued := parseTally(form.Get(fieldTally))
	done.action = edit.Action
	for began := time.Now(); ; {
		edit.PageToken = form.Get("after")
		result, err := c.opts.Gateway.EditMessages(r.Context(), queueName(r), edit)
		record := c.event(r, "", queueName(r))
		edit.Audit(&record, result, err)
		c.opts.Audit.Record(record)
		if err != nil {
			if result != nil && result.Changed > 0 { // A retry repeats the page, and counts the skipped messages then.
				done.changed += int64(result.Changed)
				form.Set(fieldTally, done.String())
			}
			return "", err
		}
		done.changed += int64(result.Changed)
		done.inFlight += int64(result.InFlight)
		done.noSource += int64(result.NoSource)
		form.Set(fieldTally, done.String())
		form.Set("after", result.NextPageToken)
		foundSingle := isSingle(&query) && result.Matched > 0
		if result.NextPageToken == "" || foundSingle {
			return backLink(r), nil
		}
		if !continued || time.Since(began) >= stepTime {
			return "", errUnfinished
		}
	}
}
