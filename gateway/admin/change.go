package admin

import (
	"iter"

	"sqsgate/gateway/operator"
)

// Change tracks a delete, redrive or release across all pages of the selected messages. A caller that has stopped can
// continue with a Change that has the same fields.
type Change struct {
	Walk
	Action, To string // as in an Edit
	All        bool
	// Positions lists the confirmed messages that are still to be changed, as tokens from Preview.Positions. If
	// Unconfirmed is set, all messages that Query selects are changed instead.
	Positions   []string
	Unconfirmed bool
	// SkippedGroups is the token from the latest EditResult.SkippedGroups.
	SkippedGroups string
	Tally         Tally
}

// Pages sends an Edit for each remaining page and yields its result, after adding the result to c. An error ends the
// sequence, and the page can be retried.
func (c *Change) Pages(send func(Edit) (*EditResult, error)) iter.Seq2[*EditResult, error] {
	fetch := func(query MessageQuery) (*EditResult, error) {
		e := Edit{MessageQuery: query, Action: c.Action, To: c.To, All: c.All, SkippedGroups: c.SkippedGroups}
		if !c.Unconfirmed {
			e.Positions = c.Positions[0]
		}
		return send(e)
	}
	return func(yield func(*EditResult, error) bool) {
		if !c.Unconfirmed && len(c.Positions) == 0 {
			c.Done = true
		}
		for result, err := range c.Walk.Pages(fetch) {
			if err == nil {
				c.add(result)
			} else if result != nil { // Skipped messages are not counted here, because a retry of the page counts them.
				c.Tally.Changed += int64(result.Changed)
			}
			if !yield(result, err) {
				return
			}
		}
	}
}

func (c *Change) add(r *EditResult) {
	c.SkippedGroups = r.SkippedGroups
	c.Tally.Changed += int64(r.Changed)
	c.Tally.InFlight += int64(r.InFlight)
	c.Tally.rejected += int64(r.Rejected)
	c.Tally.NoSource += int64(r.NoSource)
	c.Tally.Blocked += int64(r.Blocked)
	c.Tally.Unchanged += int64(r.Gone + r.Matched - r.Changed - r.InFlight - r.NoSource - r.Blocked)
	if !c.Unconfirmed && r.NextPageToken == "" {
		c.Positions = c.Positions[1:]
		c.Done = len(c.Positions) == 0
	}
}

// Tally counts what a Change has done with the selected messages. Its first four fields sum the EditResult
// fields of the same names.
type Tally struct {
	Changed, InFlight, NoSource, Blocked int64
	Unchanged                            int64 // messages skipped for the reason in operator.Action.Unchanged
	rejected                             int64 // these messages are also counted in InFlight
}

// Skip is a number of messages that an action has left as they were.
type Skip struct {
	Count  int64
	Reason string // a phrase, such as "in flight"
}

// SkipNoSource is the Reason for messages that a redrive skipped because they need an explicit target queue.
const SkipNoSource = "no source queue to return to"

// Skips lists the reasons for which messages were skipped.
func (t Tally) Skips(action operator.Action) (skips []Skip) {
	for _, s := range []Skip{
		{t.rejected, "rejected by the target queue"},
		{t.InFlight - t.rejected, "in flight"},
		{t.Blocked, "behind a message of the same group that was in flight or skipped"},
		{t.NoSource, SkipNoSource},
		{t.Unchanged, action.Unchanged},
	} {
		if s.Count > 0 {
			skips = append(skips, s)
		}
	}
	return skips
}

// SkippedAll reports whether messages were selected, but none was changed.
func (t Tally) SkippedAll() bool { return t.Changed == 0 && t != Tally{} }
