package catalog

import (
	"testing"

	"sqsgate/gateway/catalog/internal/replica"
)

func TestDeletionDropsOnlyTopicsThatAGatewayMayHaveCreated(t *testing.T) {
	const created = "1700000000000/7" // 1,700,000,000 s
	for name, c := range map[string]struct {
		queue Queue
		keeps bool
	}{
		"own topic":                            {Queue{FlatJournal: true, IDSalt: 1}, false},
		"existing topic":                       {Queue{FlatJournal: true}, true},
		"early release":                        {Queue{TopicCreated: created, Created: 1_699_999_999}, false},
		"early release with a clock ahead":     {Queue{TopicCreated: created, Created: 1_700_000_060}, false},
		"early release without creation times": {Queue{Created: 1_700_000_000}, false},
		"early release on an older topic":      {Queue{TopicCreated: created, Created: 1_700_000_061}, true},
	} {
		if keeps := new(deleter).keepsTopic(&replica.Entry{Queue: c.queue}); keeps != c.keeps {
			t.Errorf("%s: the topic is kept: %v, want %v", name, keeps, c.keeps)
		}
	}
}
