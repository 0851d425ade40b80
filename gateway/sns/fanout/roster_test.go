package fanout

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"sqsgate/consumer/follow"
)

func entryWith(s *Settings) *Entry {
	return &Entry{Settings: s, Start: func(int64) int64 { return 0 }}
}

// cursorWith returns a cursor of d that has the settings, without adding it to d.
func cursorWith(d *dispatcher, s *Settings) *cursor {
	c := &cursor{Entry: entryWith(s)}
	d.updateCursor(c, c.Entry)
	return c
}

// scriptedSource is a Source whose changes a test makes.
type scriptedSource struct {
	Source
	version int64
	changes map[uint64]*Entry
}

func (s *scriptedSource) Version() int64             { return s.version }
func (s *scriptedSource) Changes() map[uint64]*Entry { return s.changes }

func TestDispatchersVisitOnlyTheChangedSubscriptions(t *testing.T) {
	source := new(scriptedSource)
	topic := New(Options{Source: source, Budget: NewBudget(DefaultBytes)})
	visits := 0
	change := func(present []uint64, deleted ...uint64) {
		source.version++
		source.changes = make(map[uint64]*Entry)
		for _, id := range present {
			start := func(int64) int64 {
				visits++
				return 0
			}
			source.changes[id] = &Entry{ID: id, Settings: new(Settings), Start: start}
		}
		for _, id := range deleted {
			source.changes[id] = nil
		}
		topic.list()
	}
	check := func(d *dispatcher, wantVisits int, want ...uint64) {
		t.Helper()
		visits = 0
		d.started = true
		d.refresh()
		var ordered []uint64
		for _, c := range d.ordered {
			ordered = append(ordered, c.ID)
		}
		slices.Sort(ordered)
		if visits != wantVisits || !slices.Equal(ordered, want) || !slices.Equal(slices.Sorted(maps.Keys(d.cursors)), want) {
			t.Errorf("%d visits lead to the cursors %v, want %d and %v", visits, ordered, wantVisits, want)
		}
	}
	busy := newDispatcher(t.Context(), topic, follow.Partition{ID: 0})
	idle := newDispatcher(t.Context(), topic, follow.Partition{ID: 1})

	change([]uint64{1, 2, 3, 4, 5})
	check(busy, 5, 1, 2, 3, 4, 5)
	check(idle, 5, 1, 2, 3, 4, 5)
	change([]uint64{2, 6}, 1)
	check(busy, 2, 2, 3, 4, 5, 6)
	change(nil, 3, 5, 6)
	check(busy, 0, 2, 4)
	check(idle, 1, 2, 4)
	check(newDispatcher(t.Context(), topic, follow.Partition{ID: 2}), 2, 2, 4)

	idle.close()
	if _, kept := topic.roster.unseen[idle]; kept {
		t.Error("changes are kept for a closed dispatcher")
	}
}

// The cursor has skipped the offsets 10 to 19.
func TestSkippedMessagesAreExaminedAgainOnlyIfAnotherFilterApplies(t *testing.T) {
	const same, other = `{"a":[1]}`, `{"a":[2]}`
	until := func(policy string, end int64) Replaced {
		return Replaced{Settings: onBody(t, policy), Ends: map[int64]int64{0: end, 1: 100}}
	}
	for name, c := range map[string]struct {
		policy   string
		replaced []Replaced
		err      error
		kept     bool
	}{
		"another attribute has changed":    {policy: same, kept: true},
		"replaced after the last message":  {policy: other, replaced: []Replaced{until(same, 20)}, kept: true},
		"replaced twice since":             {policy: same, replaced: []Replaced{until(same, 20), until(other, 30)}, kept: true},
		"another filter before the first":  {policy: same, replaced: []Replaced{until(other, 10)}, kept: true},
		"replaced before the last message": {policy: other, replaced: []Replaced{until(same, 19)}},
		"another filter for the first":     {policy: same, replaced: []Replaced{until(other, 11)}},
		"another filter in between":        {policy: same, replaced: []Replaced{until(same, 14), until(other, 15)}},
		"replaced without a history":       {policy: other},
		"removed without a history":        {},
		"invalid settings":                 {policy: same, err: errors.New("invalid")},
	} {
		d := new(dispatcher)
		skipper := cursorWith(d, onBody(t, same))
		skipper.offset = 10
		skipper.skipped = mark{offset: 20}

		settings := onBody(t, c.policy)
		settings.Replaced = c.replaced
		settings.Err = c.err
		d.updateCursor(skipper, entryWith(settings))
		if kept := skipper.position() == 20; kept != c.kept {
			t.Errorf("%s: the cursor is at %d", name, skipper.position())
		}

		again := *settings
		d.updateCursor(skipper, entryWith(&again))
		if kept := skipper.position() == 20; kept != c.kept {
			t.Errorf("%s: after a change of another attribute, the cursor is at %d", name, skipper.position())
		}
	}
}
