package config

import (
	"strings"
	"testing"

	"sqsgate/gateway/sns/declared"
)

func TestSNSDeclarationsCountAgainstLimits(t *testing.T) {
	events := declared.Topic{
		Name:          "events",
		Attributes:    map[string]string{"YdbMaxActivePartitions": "5"},
		Subscriptions: []declared.Subscription{{Queue: "a"}, {Queue: "b"}},
	}
	for _, c := range []struct {
		queues, partitions int
		want               string
	}{
		{0, 0, ""},
		{5, 5, ""},
		{4, 5, "topics has 3 topics and subscriptions, which with 2 queues are more than limits.queues (4)"},
		{1, 5, "queues has 2 entries, more than limits.queues (1)"},
		{5, 4, `topics sets YdbMaxActivePartitions of "events" to 5, more than limits.partitions_per_queue (4)`},
	} {
		var cfg Config
		cfg.Queues = Queues{{Name: "a"}, {Name: "b"}}
		cfg.SNSTopics = SNSTopics{events}
		cfg.Limits.Queues = c.queues
		cfg.Limits.PartitionsPerQueue = c.partitions

		var got []string
		for _, w := range cfg.declaredOverLimits() {
			finding, _, _ := strings.Cut(w.Setting()+" "+w.Text, ":")
			got = append(got, finding)
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("limits %d and %d: got %q, want %q", c.queues, c.partitions, got, c.want)
		}
	}
}
