package config

import (
	"strings"
	"testing"
)

func TestMetricsFilterMatchesWholeNames(t *testing.T) {
	filter, err := Metrics{Queues: "orders-.*|billing"}.Filter()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"orders-eu": true, "billing": true, "billing-dead": false, "old-orders-eu": false} {
		if got := filter.MatchString(name); got != want {
			t.Errorf("%s matches: %t, want %t", name, got, want)
		}
	}
	for want, m := range map[string]Metrics{"metrics-queues": {Queues: "*-dead"}, "metrics-max-queues": {MaxQueues: -1}} {
		if err := m.validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want an error that names %s", m, err, want)
		}
	}
}
