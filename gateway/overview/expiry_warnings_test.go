package overview

import (
	"strings"
	"testing"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

func TestNoAdviceToRaiseTheLongestRetentionPeriod(t *testing.T) {
	t.Parallel()
	age := float64(api.MaxRetentionSeconds - 1)

	for period, wantAdvice := range map[string]bool{"1209599": true, "1209600": false} {
		q := &catalog.Queue{Name: "q", Attributes: map[string]string{api.AttrRetention: period}}
		warnings := []string{expiryWarning(nil, &admin.Queue{Attributes: q.Attributes, OldestAgeSeconds: &age}), deadLetterExpiryWarning(q, age)}

		for _, warning := range warnings {
			if strings.Contains(warning, "Raise") != wantAdvice {
				t.Errorf("with a retention period of %s seconds: %s", period, warning)
			}
		}
	}
}
