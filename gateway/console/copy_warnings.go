package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
)

// strandedWarning follows the number of the messages that make a move task fail.
const strandedWarning = " will stay in this queue: " + admin.SkipNoSource + ". " +
	"The redrive moves what it can, and then fails. " +
	"If you choose a destination, it gets all messages, also those that have a source queue."

// copyWarnings is the part of a form that warns if redriven or replayed messages would also reach other consumers.
type copyWarnings struct {
	// Link loads the warnings for the destination that the user has chosen.
	Link string
	// Deferred means that Sentences is not filled in. The browser then loads the warnings when that part of the
	// form becomes visible.
	Deferred  bool
	Sentences []string
}

func copyWarningsLink(queue string, copies operator.Copies) string {
	values := url.Values{"origins": {copies.Origins.String()}}
	if copies.Replay {
		values = url.Values{"replay_since": {strconv.FormatInt(copies.Since, 10)}}
	}
	return queuePath(queue) + "/messages/copy-warnings?" + values.Encode()
}

// warnOfCopies returns the warnings for a redrive or a replay. It never fails, because the user may proceed
// without the warnings.
func (c *Console) warnOfCopies(ctx context.Context, r *http.Request, copies operator.Copies) copyWarnings {
	copies.To = c.nameIn(r, copies.To)
	sentences, err := c.opts.Gateway.CopyWarnings(ctx, queueName(r), copies)
	if err != nil && !errors.Is(err, admin.ErrInvalidQuery) { // The action itself reports an invalid destination.
		sentences = []string{"The other consumers of the destination are not known: " + describe(err)}
	}
	return copyWarnings{Link: copyWarningsLink(queueName(r), copies), Sentences: sentences}
}

func (c *Console) copyWarningsView(ctx context.Context, r *http.Request, p *page) error {
	origins, err := operator.ParseOrigins(p.Params.Get("origins"))
	if err != nil {
		return invalid("The parameter origins is not valid: %v.", err)
	}
	since, err := strconv.ParseInt(cmp.Or(p.Params.Get("replay_since"), "0"), 10, 64)
	if err != nil {
		return invalid("The parameter replay_since is not a number.")
	}

	p.template = "copy-warnings"
	to := cmp.Or(p.Params.Get("to"), p.Params.Get("destination"))
	warnings := c.warnOfCopies(ctx, r, operator.Copies{To: to, Origins: origins, Replay: p.Params.Has("replay_since"), Since: since})
	if to == "" && p.Params.Has("destination") { // Only the form of a move task has this field, and it has no preview.
		stranded := c.countMessages(r.Context(), queueName(r), admin.MessageQuery{}, "", failsMoveTask)
		if stranded != "" {
			warnings.Sentences = append(warnings.Sentences, stranded+strandedWarning)
		}
	}
	p.Data = warnings
	return nil
}

// failsMoveTask reports whether a move task without a destination tries to move a message, and cannot. A task leaves a
// message in flight alone, unless the gateway itself holds it for its size or after a rejected move.
func failsMoveTask(page *admin.MessageList, m *operator.Message) bool {
	tried := m.State != operator.StateInFlight || m.TooLarge || m.Rejected
	hasSource := isDeadLetter(*m) && !slices.Contains(page.InvalidSources, m.DeadLetterSource)
	return tried && !hasSource
}
