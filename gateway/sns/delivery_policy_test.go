package sns

import (
	"strings"
	"testing"
)

func TestEffectiveDeliveryPolicyHasTheDefaults(t *testing.T) {
	for stored, want := range map[string]string{
		"": defaultDeliveryPolicy,
		`{"http":{"defaultHealthyRetryPolicy":null,"defaultThrottlePolicy":null}}`: defaultDeliveryPolicy,
		`{"http":{"defaultHealthyRetryPolicy":{"numRetries":5}}}`:                  strings.Replace(defaultDeliveryPolicy, `"numRetries":3`, `"numRetries":5`, 1),
		`{"http":{"defaultThrottlePolicy":{"maxReceivesPerSecond":1}}}`:            strings.Replace(defaultDeliveryPolicy, `"disable`, `"defaultThrottlePolicy":{"maxReceivesPerSecond":1},"disable`, 1),
	} {
		const name = "EffectiveDeliveryPolicy"
		topic := Topic{Attributes: map[string]string{AttrDeliveryPolicy: stored}}
		if got, want := topic.Describe(0), (map[string]string{name: want}); !sameValues(want, want, got) {
			t.Errorf("%s: got %s, want %s", stored, got[name], want[name])
		}
	}
}
