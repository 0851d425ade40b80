package admin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/operator"
)

// ArrivalTimes explains the time range of a replay, which is easily taken for the time of the deletions.
const ArrivalTimes = "The times select messages by their arrival in the queue, not by their deletion. " +
	"To undo a worker's mistake, start early enough to include its backlog."

const (
	// maxPreviewBytes bounds the total size of Preview.Positions. A message whose offset is not adjacent to the
	// previous one takes one to three bytes.
	maxPreviewBytes = 32 << 20
	tokenOverhead   = 16 // bytes of a string header
	// maxBlockers bounds the messages in flight that one search of a preview lists.
	maxBlockers = 5 * operator.MaxMessageLimit
	// maxGroupSearches is the number of FIFO groups up to which a page's groups are searched one by one, so that the
	// messages of other groups do not count toward maxBlockers.
	maxGroupSearches = 10
)

var errPreviewTooLarge = errors.New("the selection is too large to be confirmed at once; narrow it, or set a limit")

// Preview summarizes the selected messages across all pages, so that the user can confirm a change.
type Preview struct {
	// Positions encodes the partitions and offsets of the selected messages that are not skipped, as one token per
	// page. A Change touches only these messages.
	Positions       []string
	Count, InFlight int64
	// Skipped counts the messages that the action does not apply to. Exhausted counts those that a release would turn
	// into dead letters, and Sourceless those that a redrive can move only to a named destination.
	Skipped, Exhausted, Sourceless int64
	// Held counts the messages that a FIFO redrive would now leave behind, because they or earlier ones of their groups
	// are in flight. Gaps counts the gaps between the offsets of the messages that are not skipped.
	Held, Gaps int64
	// HeldIsMinimum means that the queue has too many messages in flight to check them all.
	HeldIsMinimum bool
	// Unreplayable counts the messages that arrived before ReplayableSince. A replay cannot send them once they are
	// deleted. The other messages can be replayed until ReplayableUntil, which is 0 if no message can be replayed.
	Unreplayable                     int64
	ReplayableSince, ReplayableUntil int64
	// Retention is for how long after its arrival a message can be replayed, in milliseconds.
	Retention int64
	// Restored is MessageList.Restored.
	Restored int64
	// Origins summarizes the source queues of the messages. Its String is the "origins" parameter of the
	// redrive-warnings route.
	Origins operator.Origins

	action operator.Action
	queue  Queue
	list   func(MessageQuery) (*MessageList, error)
	bytes  int
}

// NewPreview returns the empty preview of an action on a queue. The function list returns a page of the queue's
// messages, because those outside the selection can hold up a FIFO redrive.
func NewPreview(action operator.Action, queue *Queue, list func(MessageQuery) (*MessageList, error)) *Preview {
	return &Preview{action: action, queue: *queue, list: list}
}

// ReplayPeriod returns for how long after its arrival a deleted message can be replayed, unless it expires first.
// It returns 0 if the topic's retention period is not known.
func (q *Queue) ReplayPeriod() time.Duration {
	topic, _ := strconv.ParseInt(q.Attributes[api.AttrTopicRetention], 10, 64) // 0 if it is missing
	return time.Duration(min(topic, api.QueueInt(q.Attributes, api.AttrRetention))) * time.Second
}

// Add includes the next page. It fails if the positions would take too much memory.
func (p *Preview) Add(page *MessageList) error {
	if page.ReplayableSince != 0 {
		p.ReplayableSince = page.ReplayableSince
		p.Retention = cmp.Or(p.queue.ReplayPeriod().Milliseconds(), page.ReplayPeriod, page.Time-page.ReplayableSince)
		p.Restored = page.Restored
	}
	if len(page.Messages) == 0 {
		return nil
	}
	p.bytes += len(page.Positions) + tokenOverhead
	if p.bytes > maxPreviewBytes {
		return errPreviewTooLarge
	}

	if err := p.countHeld(page.Messages); err != nil {
		return err
	}

	if p.Origins == nil {
		p.Origins = operator.Origins{}
	}
	var affected []operator.Position
	for i := range page.Messages {
		m := &page.Messages[i]
		p.Count++
		if m.State == operator.StateInFlight {
			p.InFlight++
		}
		// A FIFO redrive must see a message in flight, or the rest of its group could overtake the message.
		if p.action.Name != "" && !p.action.AppliesTo(m) && !p.IsUpperBound() {
			p.Skipped++
			continue
		}
		affected = append(affected, m.Position())
		p.count(m, page)
	}

	slices.SortFunc(affected, operator.Position.Compare)
	for i := 1; i < len(affected); i++ {
		if affected[i].Partition == affected[i-1].Partition && affected[i].Offset > affected[i-1].Offset+1 {
			p.Gaps++
		}
	}

	switch len(affected) {
	case 0:
	case len(page.Messages):
		p.Positions = append(p.Positions, page.Positions)
	default:
		all, err := operator.ParsePositions(page.Positions)
		if err != nil {
			return fmt.Errorf("the gateway's list of messages is damaged: %w", err)
		}
		p.Positions = append(p.Positions, operator.NewPositions(all.Incarnation, affected).String())
	}
	return nil
}

// countHeld adds to Held.
func (p *Preview) countHeld(messages []operator.Message) error {
	if !p.IsUpperBound() {
		return nil
	}
	selected := make(map[operator.Position]bool, len(messages))
	for i := range messages {
		selected[messages[i].Position()] = true
	}
	first := map[string]operator.Position{}
	for _, group := range groupsToSearch(messages) {
		if err := p.findBlockers(group, selected, first); err != nil {
			return err
		}
	}

	for i := range messages {
		m := &messages[i]
		at, blocked := first[m.Group]
		if !p.action.AppliesTo(m) || (blocked && at.Compare(m.Position()) < 0) {
			p.Held++
		}
	}
	return nil
}

// groupsToSearch returns the groups of the messages. If they are too many, it returns only "", which selects all groups.
func groupsToSearch(messages []operator.Message) (groups []string) {
	for i := range messages {
		if !slices.Contains(groups, messages[i].Group) {
			groups = append(groups, messages[i].Group)
		}
		if len(groups) > maxGroupSearches {
			return []string{""}
		}
	}
	return groups
}

// findBlockers adds to first the position of the first message in flight of a group, or of each group if group is "".
func (p *Preview) findBlockers(group string, selected map[operator.Position]bool, first map[string]operator.Position) error {
	w := Walk{Query: MessageQuery{State: operator.StateInFlight, Group: group, BodyLimit: 1}, Limit: maxBlockers}
	for inFlight, err := range w.Pages(p.list) {
		if err != nil {
			return err
		}
		for _, m := range inFlight.Messages {
			if _, known := first[m.Group]; !known && m.HoldsBackRedrive(selected[m.Position()]) {
				first[m.Group] = m.Position()
			}
		}
	}
	p.HeldIsMinimum = p.HeldIsMinimum || w.Query.PageToken != ""
	return nil
}

func (p *Preview) count(m *operator.Message, page *MessageList) {
	p.Origins.Add(m)
	if m.DeadLetterSource == "" || (p.action.Moves && slices.Contains(page.InvalidSources, m.DeadLetterSource)) {
		p.Sourceless++
	}
	if policy := p.queue.DeadLetter; policy.TargetExists && m.ReceiveCount >= policy.MaxReceiveCount {
		p.Exhausted++
	}

	until := max(m.Arrived, p.Restored) + p.Retention
	if page.Lifetime > 0 {
		until = min(until, max(m.Sent, p.Restored)+page.Lifetime)
	}
	switch {
	case m.Arrived < p.ReplayableSince:
		p.Unreplayable++
	case p.ReplayableUntil == 0 || until < p.ReplayableUntil:
		p.ReplayableUntil = until
	}
}

// Affected returns the number of messages that the action changes. It includes the held ones, which can become free,
// unless there are no others.
func (p *Preview) Affected() int64 {
	if p.Held == p.Count {
		return 0
	}
	return p.Count - p.Skipped
}

// IsUpperBound reports whether the action can leave messages behind to keep the order of their FIFO groups.
func (p *Preview) IsUpperBound() bool { return p.action.Moves && p.queue.FIFO }

// Consequences returns the sentences that the user should read before confirming the action. The given function formats
// milliseconds since 1970.
func (p *Preview) Consequences(format func(int64) string) (sentences []string) {
	add := func(applies bool, text string, args ...any) {
		if applies {
			sentences = append(sentences, fmt.Sprintf(text, args...))
		}
	}

	release := p.action.Name == operator.Release
	add(p.Skipped > 0 && !release, "Skipping %s: in flight.", operator.Share(p.Skipped, p.Count))
	add(p.Skipped > 0 && release, "Skipping %s: no visibility timeout or delay to end.", operator.Share(p.Skipped, p.Count))
	add(p.IsUpperBound(), "A message stays if it is in flight, or behind a message of its group that is in flight or skipped.")
	held := operator.Share(p.Held, p.Count)
	if p.HeldIsMinimum && p.Held < p.Count {
		held = fmt.Sprintf("at least %d of the %d messages", p.Held, p.Count)
	}
	add(p.Held > 0, "Messages that are in flight now keep %s in the queue. Wait for the workers, or release the groups first.", held)
	add(p.Held == 0 && p.HeldIsMinimum, "Too many messages are in flight to check in advance whether any will stay.")
	add(p.action.Moves && p.Sourceless > 0, "Unless you choose a destination, %s will be skipped: %s.", operator.Share(p.Sourceless, p.Count), SkipNoSource)
	add(p.action.Destructive && p.Affected() > 0, "%s", p.replayWarning(format))
	add(p.action.Destructive && p.Gaps > operator.MaxPlanGaps && p.Unreplayable < p.Affected(),
		"The messages form over %d separate ranges, so a replay may need the same search conditions, or shorter periods.", operator.MaxPlanGaps)

	exhausted := operator.Share(p.Exhausted, p.Count) + " will become dead letters"
	uncertain := p.Sourceless < p.Affected() // The receive count of a dead letter includes the receives in its source queue.
	switch {
	case p.Count == 1 && uncertain:
		exhausted = "The message may become a dead letter"
	case p.Count == 1:
		exhausted = "The message will become a dead letter"
	case uncertain:
		exhausted = "Up to " + exhausted
	}
	policy := p.queue.DeadLetter
	add(release && p.Exhausted > 0, "%s in %s at the next receive, because maxReceiveCount is %d.", exhausted, policy.Target, policy.MaxReceiveCount)
	return sentences
}

// replayWarning returns a text that tells the user which of the messages cannot be replayed once they are deleted. The
// given function formats milliseconds since 1970.
func (p *Preview) replayWarning(format func(int64) string) string {
	switch p.Unreplayable {
	case p.Affected():
		return fmt.Sprintf("The selection arrived before %s, so it cannot be replayed afterwards.", format(p.ReplayableSince))
	case 0:
		return fmt.Sprintf("The whole selection can be replayed until %s.", format(p.ReplayableUntil))
	}
	return fmt.Sprintf("%d of the %d messages arrived before %s, and cannot be replayed afterwards. The rest can be replayed until %s.",
		p.Unreplayable, p.Affected(), format(p.ReplayableSince), format(p.ReplayableUntil))
}
