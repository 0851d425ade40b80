package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"sqsgate/gateway/operator"
	"sqsgate/internal/audit"
)

// ErrConflict is wrapped by errors that say why the present state does not allow a request.
var ErrConflict = errors.New("the request cannot be carried out")

// MaxSkippedGroups limits the FIFO groups that a redrive can skip, so that their encoded list stays below 16 KiB.
const MaxSkippedGroups = 3000

// ErrTooManySkippedGroups is the ErrConflict that ends a redrive. A request with the same skipped groups cannot succeed later.
var ErrTooManySkippedGroups = fmt.Errorf("%w: more than %d message groups are in flight or have a message that was skipped; "+
	"stop the consumers, and repeat the redrive", ErrConflict, MaxSkippedGroups)

// Editor is the part of Queues that changes selected messages. Its methods must return
// when ctx ends. Their errors are those of Peeker, and ErrConflict. The caller checks that changes are
// allowed, and writes the audit record.
type Editor interface {
	// EditMessages changes one page of messages. After an error, a result that is not nil counts the
	// changes that were confirmed.
	EditMessages(ctx context.Context, queue string, e Edit) (*EditResult, error)
	// StartReplay starts a task that sends deleted messages again.
	StartReplay(ctx context.Context, queue string, r ReplayRequest) (*Replay, error)
	// Replays lists the latest replays of a queue.
	Replays(ctx context.Context, queue string) (*ReplayList, error)
	// CancelReplay stops a running replay after its current batch.
	CancelReplay(ctx context.Context, queue, id string) (*Replay, error)
}

// Edit is a request to delete, redrive or release one page of the messages that a query selects.
type Edit struct {
	MessageQuery
	Action string
	To     string // the queue to which a redrive moves; "" = the source of each dead letter
	All    bool   // required unless the query is Selective, or Positions is set
	// Positions is the token from MessageList.Positions. If it is set, only the messages of that list are changed, in
	// order of partition and offset.
	Positions string
	// SkippedGroups is the token from the previous page's EditResult.SkippedGroups.
	SkippedGroups string
}

// EditResult is the response to POST /api/queues/<name>/messages/<action>.
type EditResult struct {
	Version int `json:"version"`
	// Time is when the search for the page began, in milliseconds since 1970.
	Time int64 `json:"time_ms"`
	// Matched counts the messages that were selected.
	Matched int `json:"matched"`
	// Changed counts the selected messages that were changed.
	Changed int `json:"changed"`
	// InFlight counts the selected messages that were skipped because they are in flight.
	InFlight int `json:"in_flight"`
	// Rejected counts the messages in `in_flight` that are hidden because the target of this redrive has rejected them.
	Rejected int `json:"rejected"`
	// NoSource counts the selected messages that were skipped because they have no source queue that can take them.
	NoSource int `json:"no_source"`
	// Blocked counts the selected messages that a redrive has skipped to keep the order of their FIFO group.
	Blocked int `json:"blocked"`
	// Gone counts the messages listed in `positions` that have since been deleted, moved or expired, or that no longer
	// match. `matched` excludes them.
	Gone int `json:"gone"`
	// SkippedGroups is a token for the FIFO groups in which the redrive has skipped a message so far, or empty.
	SkippedGroups string `json:"skipped_groups"`
	// Scanned counts the messages that were read for this page.
	Scanned int64 `json:"scanned"`
	// Remaining counts the offsets that are left to search.
	Remaining int64 `json:"remaining"`
	// NextPageToken is the `page_token` of the next page. It is empty on the last page. The size of a page and the search for
	// it are bounded, so an earlier page may be short or empty.
	NextPageToken string `json:"next_page_token"`
}

// Audit sets the action, outcome and detail of the edit's audit record.
func (e *Edit) Audit(record *audit.Event, result *EditResult, err error) {
	action, _ := operator.Find(e.Action) // An unknown action has no audit name.
	record.Action = action.AuditName
	record.Detail = e.audited(e.To)
	if e.Positions != "" {
		record.Detail = strings.TrimSuffix("listed positions; "+record.Detail, "; ")
	}
	if result != nil {
		record.Detail = fmt.Sprintf("changed %d of %d; %s", result.Changed, result.Matched, record.Detail)
	}
	auditOutcome(record, err)
}

// AuditPeek sets the action, outcome and detail of the audit record of a request that has shown messages
// of this selection.
func (q *MessageQuery) AuditPeek(record *audit.Event, shown int) {
	selection := *q
	selection.BodyLimit = 0
	record.Action = "PeekMessages"
	record.Outcome = audit.Success
	record.Detail = strings.TrimSuffix(fmt.Sprintf("shown %d; %s", shown, selection.audited("")), "; ")
}

// audited formats a query and its target queue for the audit log. It redacts the values that may quote a message.
func (q *MessageQuery) audited(to string) string {
	values := q.Values()
	for _, name := range []string{"contains", "filter", "attribute"} {
		if values.Has(name) {
			values.Set(name, "REDACTED")
		}
	}
	if to != "" {
		values.Set("to", to)
	}
	values.Del("page_token")
	return values.Encode()
}

func auditOutcome(record *audit.Event, err error) {
	switch {
	case err == nil:
		record.Outcome = audit.Success
	case errors.Is(err, ErrInvalidQuery): // The error text may quote the search terms.
		record.Outcome, record.Reason = audit.Failure, ErrInvalidQuery.Error()
	default:
		record.Outcome, record.Reason = audit.Failure, err.Error()
	}
}
