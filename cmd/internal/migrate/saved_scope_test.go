package migrate

import (
	"testing"

	"sqsgate/gateway/api"
)

// Release 0.18 reports a changed DeduplicationScope, but uses that of the queue's creation.
func TestSavedScopeIsTheNarrowerOne(t *testing.T) {
	for _, tt := range []struct{ reported, used, want string }{
		{"queue", "messageGroup", "messageGroup"},
		{"messageGroup", "queue", "messageGroup"},
		{"queue", "queue", "queue"},
		{"queue", "", "queue"},
	} {
		attributes := map[string]string{"FifoQueue": "true", "DeduplicationScope": tt.reported}
		p := new(Plan)
		p.AddSaved(SavedQueue{Name: "q.fifo", Effective: attributes, Definition: &api.Definition{Attributes: attributes, DeduplicationScope: tt.used}})
		if got := p.Queues[0].Attributes["DeduplicationScope"]; got != tt.want {
			t.Errorf("%+v: saved %q", tt, got)
		}
	}
}
