package admin

import (
	"sqsgate/gateway/operator"
	"sqsgate/internal/audit"
)

// MaxReplayRate is the highest limit on the messages per second of a replay.
const MaxReplayRate = 10_000

// ReplaySampleSize is how many messages the pages of a ReplayPreview show together.
const ReplaySampleSize = 5

// ReplayRequest selects deleted messages to send again. The query's Limit and BodyLimit apply only to a preview.
type ReplayRequest struct {
	MessageQuery
	To   string // "" = the same queue
	Rate int    // messages per second; 0 = unlimited
	All  bool   // required unless the query is Selective, or Plan is set
	// Plan is the token from a ReplayPreview of the same selection. Without it, the replay first counts
	// the matching messages.
	Plan string
}

// ReplayPreview is the response to GET /api/queues/<name>/replay-preview.
type ReplayPreview struct {
	Version int `json:"version"`
	// Time is the time of the request, in milliseconds since 1970.
	Time int64 `json:"time_ms"`
	// Scanned counts the messages that were read for this page.
	Scanned int64 `json:"scanned"`
	// Unreadable counts the bodies that could not be decompressed for the search.
	Unreadable int64 `json:"unreadable,omitempty"`
	// Remaining counts the offsets that are left to search.
	Remaining int64 `json:"remaining"`
	// Reach is the arrival time of the oldest message that a replay can send, or 0 if there is none. It is set
	// only on the first page.
	Reach int64 `json:"reach_ms"`
	// NextPageToken is the `page_token` of the next page. It is empty on the last page. The size of a page and the search for
	// it are bounded, so an earlier page may be short or empty.
	NextPageToken string `json:"next_page_token"`
	// Matched counts the messages of this page.
	Matched int `json:"matched"`
	// Sample holds the messages of this page that are among the first five of the selection. It is never null.
	Sample []operator.Message `json:"sample"`
	// Total counts the messages of this page and all earlier ones. `plan`, `min_rate` and `warnings`
	// cover those pages too.
	Total int64 `json:"total"`
	// Plan is a token that restricts a replay to the messages that were counted.
	Plan string `json:"plan"`
	// MinRate is the lowest rate, in messages per second, at which the replay sends its messages before
	// retention removes them.
	MinRate int64 `json:"min_rate"`
	// Warnings lists the warnings to show before the user confirms. It is never null. Only the last page names the
	// other consumers that would get the copies.
	Warnings []string `json:"warnings"`
}

func (p *ReplayPreview) progress() progress {
	return progress{
		found: p.Matched, time: p.Time, next: p.NextPageToken,
		scanned: p.Scanned, unreadable: p.Unreadable, remaining: p.Remaining,
	}
}

// Replay is a task that sends deleted messages again.
type Replay struct {
	Version int `json:"version"`
	// ID is the replay's ID.
	ID string `json:"id"`
	// Status is `RUNNING`, `CANCELLING`, `COMPLETED`, `CANCELLED` or `FAILED`.
	Status string `json:"status"`
	// To is the queue that gets the copies.
	To string `json:"to"`
	// Selection is the replay's message filter, as a URL query.
	Selection string `json:"selection"`
	// Rate is the replay's limit in messages per second, or 0 for no limit.
	Rate int `json:"rate"`
	// Started is when the replay started, in milliseconds since 1970.
	Started int64 `json:"started_ms"`
	// Sent counts the messages that the replay has sent.
	Sent int64 `json:"sent"`
	// Total is how many messages the replay has to send. It is 0 until that is known.
	Total int64 `json:"total"`
	// LastError explains why the replay has failed. While the replay runs, this is the error of its last
	// batch, such as a full disk.
	LastError string `json:"trouble"`
}

// ReplayList is the response to GET /api/queues/<name>/replays.
type ReplayList struct {
	Version int `json:"version"`
	// Replays lists the queue's latest replays, newest first. It is never null.
	Replays []Replay `json:"replays"`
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
