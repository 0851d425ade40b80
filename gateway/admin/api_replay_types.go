package admin

import (
	"context"

	"sqsgate/internal/audit"
)

// MaxReplayRate is the highest limit on the messages per second of a replay.
const MaxReplayRate = 10_000

// ReplaySampleSize is how many messages the pages of a ReplayPreview show together.
const ReplaySampleSize = 5

// ReplayPreviewer is an optional interface of an Editor. Its rules and errors are those of Peeker.
type ReplayPreviewer interface {
	// PreviewReplay counts a page of what a replay would send. It ignores r.All and r.Plan.
	PreviewReplay(ctx context.Context, queue string, r ReplayRequest) (*ReplayPreview, error)
}

// ReplayRequest selects deleted messages to send again. The limits of the query apply only to a preview.
type ReplayRequest struct {
	MessageQuery
	To   string // "" = the same queue
	Rate int    // messages per second; 0 = unlimited
	All  bool   // required unless the query is Selective, or Plan is set
	// Plan is that of a ReplayPreview of the same selection. Without it, the replay begins by counting.
	Plan string
}

// ReplayPreview is the response to GET /api/queues/<name>/replay-preview.
type ReplayPreview struct {
	Version int `json:"version"`
	// These are as in a MessageList.
	Time          int64  `json:"time_ms"`
	Scanned       int64  `json:"scanned"`
	Remaining     int64  `json:"remaining"`
	Reach         int64  `json:"reach_ms"`
	NextPageToken string `json:"next_page_token"`
	// Matched counts the messages of this page. Sample has those that are among the first of the whole
	// selection, and is never null.
	Matched int       `json:"matched"`
	Sample  []Message `json:"sample"`

	// The other fields cover this page and all earlier ones.
	Total int64 `json:"total"`
	// Plan restricts a replay to the messages that were counted. It is "" until every gateway supports that.
	Plan string `json:"plan"`
	// MinRate is the rate below which retention overtakes the replay.
	MinRate int64 `json:"min_rate"`
	// Warnings has sentences for the user who confirms the replay. It is never null.
	Warnings []string `json:"warnings"`
}

func (p *ReplayPreview) progress() progress {
	return progress{found: p.Matched, time: p.Time, scanned: p.Scanned, remaining: p.Remaining, next: p.NextPageToken}
}

// Replay is a task that sends deleted messages again.
type Replay struct {
	Version int    `json:"version"`
	ID      string `json:"id"`
	// Status is RUNNING, CANCELLING, COMPLETED, CANCELLED or FAILED.
	Status    string `json:"status"`
	To        string `json:"to"`
	Selection string `json:"selection"` // as a URL query
	Rate      int    `json:"rate"`
	Started   int64  `json:"started_ms"`
	Sent      int64  `json:"sent"`
	// Total is how many messages it is to send. It is 0 while that is not known.
	Total int64 `json:"total"`
	// Trouble says why it has failed or, while it is active, why it makes no progress.
	Trouble string `json:"trouble"`
}

// ReplayList is the response to GET /api/queues/<name>/replays.
type ReplayList struct {
	Version int      `json:"version"`
	Replays []Replay `json:"replays"` // newest first; never null
}

// Audit sets the action, outcome and detail of the request's audit record.
func (r *ReplayRequest) Audit(record *audit.Event, started *Replay, err error) {
	record.Action = "StartReplay"
	record.Detail = r.audited(r.To)
	if started != nil {
		record.Detail = "replay " + started.ID + "; " + record.Detail
	}
	auditOutcome(record, err)
}
