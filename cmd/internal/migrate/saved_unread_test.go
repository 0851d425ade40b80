package migrate

import (
	"testing"

	"sqsgate/gateway/api"
)

func TestSettingThatAnOutageHidesIsUnread(t *testing.T) {
	for effective, wantUnread := range map[string]bool{"": true, "2": false, "4": false} {
		plan := &Plan{FromSqsgate: true}
		plan.AddSaved(SavedQueue{Name: "events", Effective: map[string]string{"YdbMinActivePartitions": effective}, Definition: new(api.Definition)})
		plan.AddTopic(Topic{ARN: "news", Attributes: map[string]string{"YdbTopic": "events", "YdbMinActivePartitions": "2"}})

		if plan.HasUnread() != wantUnread {
			t.Errorf("with the current value %q: got the notes %v, want unread = %t", effective, plan.Notes, wantUnread)
		}
	}
}
