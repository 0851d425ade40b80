package admin

import "sqsgate/internal/audit"

// MaxReplayRate is the highest limit on the messages per second of a replay.
const MaxReplayRate = 10_000

// ReplayRequest selects deleted messages to send again. The limits of the query do not apply.
type ReplayRequest struct {
	MessageQuery
	To   string // "" = the same queue
	Rate int    // messages per second; 0 = unlimited
	All  bool   // required unless the query is Selective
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
	Trouble   string `json:"trouble"` // why it failed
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
