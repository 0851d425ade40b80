package libraries

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testfault"
)

// record is what the client and the handlers have seen. The body of a message is its index, and
// the messages are dealt to the groups in turn.
type record struct {
	fifo    bool
	groups  int
	events  *testfault.Events
	outages bool // see scenario

	mu         sync.Mutex
	messages   []history
	unhandled  int
	newest     map[int]int // by group, the highest index that a handler has seen
	violations []string
}

// history is the record of one message.
type history struct {
	uncertainSends int      // attempts that failed, but may have stored the message
	ids            []string // the distinct message IDs that receives returned
	handled        int      // calls of the handler
	failures       int      // calls in which the handler asked for a retry
	deadLettered   bool
	mustFollow     bool // An earlier message of its group was repeated after it.
}

func newRecord(fifo bool, messages, groups int, events *testfault.Events) *record {
	return &record{fifo: fifo, groups: groups, events: events, messages: make([]history, messages), unhandled: messages, newest: make(map[int]int)}
}

func indexOf(body string) int {
	i, err := strconv.Atoi(body)
	if err != nil {
		panic(err)
	}
	return i
}

func (r *record) noteUncertainSend(entries []types.SendMessageBatchRequestEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, e := range entries {
		r.events.Notef("the send of %s has an unknown result", *e.MessageBody)
		r.messages[indexOf(*e.MessageBody)].uncertainSends++
	}
}

func (r *record) noteReceived(messages []types.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, m := range messages {
		r.events.Notef("the gateway returned %s, with receive count %s", *m.Body, m.Attributes["ApproximateReceiveCount"])
		h := &r.messages[indexOf(*m.Body)]
		if !slices.Contains(h.ids, *m.MessageId) {
			h.ids = append(h.ids, *m.MessageId)
		}
	}
}

func (r *record) noteHandled(index int, fails bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events.Notef("a handler started %d", index)

	h := &r.messages[index]
	if r.fifo && r.outages && h.handled > h.failures {
		r.rewindGroup(index)
	}
	h.mustFollow = false
	h.handled++
	if h.handled == 1 {
		r.unhandled--
	}
	if fails {
		h.failures++
	}

	group := index % r.groups
	if r.fifo && index < r.newest[group] {
		r.violations = append(r.violations, fmt.Sprintf("message %d was handled after %d", index, r.newest[group]))
	}
	r.newest[group] = max(r.newest[group], index)
}

// rewindGroup allows the repetition of a message, provided that its successors are repeated too. That happens to
// a batch whose lease ends before a delete gets through.
func (r *record) rewindGroup(index int) {
	group := index % r.groups
	for later := index + r.groups; later <= r.newest[group]; later += r.groups {
		r.messages[later].mustFollow = true
	}
	r.newest[group] = index
}

func (r *record) noteDeadLetter(index int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.messages[index].deadLettered = true
}

// handled returns the number of distinct messages that handlers have seen.
func (r *record) handled() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.messages) - r.unhandled
}

func (r *record) deadLetters() (indexes []int) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for i, h := range r.messages {
		if h.deadLettered {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// verdict returns all violations, once every send is confirmed and the queue is empty.
func (r *record) verdict() []string {
	r.mu.Lock()
	defer r.mu.Unlock()

	all := slices.Clone(r.violations)
	for i, h := range r.messages {
		if h.mustFollow {
			all = append(all, fmt.Sprintf("message %d did not follow the repetition of an earlier one", i))
		}
		if r.outages && (h.deadLettered || h.handled > h.failures) {
			continue
		}
		if violation := h.violation(r.fifo); violation != "" {
			all = append(all, fmt.Sprintf("message %d %s: %+v", i, violation, h))
		}
	}
	return all
}

func (h history) violation(fifo bool) string {
	maxCopies := 1
	if !fifo {
		maxCopies += h.uncertainSends
	}

	switch {
	case h.deadLettered && h.failures < maxAttempts:
		return "was dead-lettered before its handler had used all attempts"
	case !h.deadLettered && h.handled == h.failures:
		return "was lost"
	case len(h.ids) > maxCopies:
		return "was stored too often"
	case h.handled-h.failures > len(h.ids), h.failures > maxAttempts:
		return "was handled too often"
	}
	return ""
}

func TestRecordFindsViolations(t *testing.T) {
	for want, h := range map[string]history{
		"lost":              {},
		"dead-lettered":     {ids: []string{"a"}, deadLettered: true},
		"stored too often":  {ids: []string{"a", "b"}, handled: 2, uncertainSends: 1},
		"handled too often": {ids: []string{"a"}, handled: 2},
	} {
		if got := h.violation(true); !strings.Contains(got, want) {
			t.Errorf("%+v has the violation %q, want %q", h, got, want)
		}
	}

	r := newRecord(true, 4, 2, testfault.RecordEvents(t))
	for _, index := range []int{1, 2, 3, 0} {
		r.noteHandled(index, false)
	}
	if want := []string{"message 0 was handled after 2"}; !slices.Equal(r.violations, want) {
		t.Errorf("got the violations %q, want %q", r.violations, want)
	}
}

func TestRecordAllowsOnlyOrderedRepetitionsInOutages(t *testing.T) {
	for handled, wantViolations := range map[string]int{"0 1 2 1 2": 0, "0 1 2 0 1 2": 0, "0 1 2 1": 1, "0 1 2 0 2": 1, "0 2 1 2": 1} {
		r := newRecord(true, 3, 1, testfault.RecordEvents(t))
		r.outages = true
		for body := range strings.FieldsSeq(handled) {
			r.noteHandled(indexOf(body), false)
		}

		if got := r.verdict(); len(got) != wantViolations {
			t.Errorf("%s has the violations %q, want %d", handled, got, wantViolations)
		}
	}
}
