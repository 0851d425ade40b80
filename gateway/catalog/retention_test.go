package catalog

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/testcheck"
)

// The topic keeps messages for five hours. Each consumer is named after its situation.
func TestRetentionPlanConsidersEachConsumer(t *testing.T) {
	const h = time.Hour
	needs := map[string]need{
		"short":    {consumer: "short", binding: true, unread: 2 * h, least: 2 * h},
		"covered":  {consumer: "covered", binding: true, unread: 20 * h, least: 20 * h, all: 3 * h},
		"long":     {consumer: "long", binding: true, unread: 9 * h, least: 6 * h},
		"outgrown": {consumer: "outgrown", binding: true, unread: 7 * h, least: 7 * h},
	}
	availability := map[string]time.Duration{"covered": 20 * h, "outgrown": h}

	for _, tt := range []struct {
		consumers string
		shortest  time.Duration
		longer    []time.Duration
		extended  map[string]time.Duration
	}{
		{consumers: "short covered", shortest: 3 * h},
		{consumers: "short foreign covered", shortest: 5 * h},
		{"covered long foreign outgrown short", 9 * h, []time.Duration{9 * h, 7 * h, 6 * h}, map[string]time.Duration{"long": 9 * h, "outgrown": 7 * h}},
	} {
		testcheck.InBothOrders(t, strings.Fields(tt.consumers), func(t *testing.T, names []string) {
			p := retentionPlan{topic: &Ydb_Topic.DescribeTopicResult{RetentionPeriod: durationpb.New(5 * h)}, needs: needs}
			for _, name := range names {
				p.topic.Consumers = append(p.topic.Consumers, &Ydb_Topic.Consumer{Name: name, AvailabilityPeriod: durationpb.New(availability[name])})
			}

			if got, _ := p.shortestPeriod(); got != tt.shortest {
				t.Errorf("%v: the shortest period is %v, want %v", names, got, tt.shortest)
			}
			if got := p.longerPeriods(); !slices.Equal(got, tt.longer) {
				t.Errorf("%v: the longer periods are %v, want %v", names, got, tt.longer)
			}

			changes := p.longerAvailability("")
			extended := make(map[string]time.Duration)
			for _, c := range changes {
				extended[c.GetName()] = c.GetSetAvailabilityPeriod().AsDuration()
			}
			if !maps.Equal(extended, tt.extended) {
				t.Errorf("%v: the new availability periods are %v, want %v", names, extended, tt.extended)
			}

			p.assume(changes)
			if got := p.longerPeriods(); len(got) > 0 {
				t.Errorf("%v: after the changes, the longer periods are %v, want none", names, got)
			}
		})
	}
}
