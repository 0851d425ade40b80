package migrate

import (
	"slices"
	"strings"
	"testing"
)

func (n *Notes) all() []string { return slices.Concat(n.remarks, n.losses) }

func TestEqualNotesAreJoinedAndLossesComeLast(t *testing.T) {
	var n Notes
	for _, name := range []string{"a", `b": c`} {
		n.Lossf("queue %q is left out", name)
		n.Notef("queue %q: it has a Policy", name)
		n.Notef("the source is old")
	}
	n.Notef("topic %q: it has a Policy", "a")

	const want = `note: each of the 2 queues "a", "b\": c": it has a Policy
note: the source is old
note: topic "a": it has a Policy
note: lost: each of the 2 queues "a", "b\": c" is left out
note: the output is incomplete; losses: 2
`
	var got strings.Builder
	if err := n.WriteNotes(&got); err != nil || got.String() != want {
		t.Errorf("got %v and:\n%s\nwant:\n%s", err, &got, want)
	}
}
