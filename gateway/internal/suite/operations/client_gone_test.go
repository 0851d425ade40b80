package operations_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestCodeOfAnAbandonedReceive(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		waitSeconds int
		hasMessage  bool
		latency     time.Duration // of each message to or from the topic server
		patience    time.Duration // of the client
		want        string
	}{
		"a worker exits during a long poll":   {waitSeconds: 20, patience: 3 * time.Second, want: "ClientGone"},
		"a worker exits during a short poll":  {hasMessage: true, latency: 20 * time.Millisecond, patience: 10 * time.Millisecond, want: "ClientGone"},
		"a long poll times out in an outage":  {waitSeconds: 1, hasMessage: true, latency: time.Minute, patience: 3 * time.Second, want: "ServiceUnavailable"},
		"a short poll times out in an outage": {hasMessage: true, latency: time.Minute, patience: 3 * time.Second, want: "ServiceUnavailable"},
		"the messages come too late":          {hasMessage: true, latency: 2 * time.Second, patience: 3 * time.Second, want: "ServiceUnavailable"},
	} {
		t.Run(name, func(t *testing.T) {
			registry := prometheus.NewRegistry()
			measured := teststack.Options{Gateway: func(o *gateway.Options) { o.Registerer = registry }}
			teststack.Run(t, measured, func(t *testing.T, s *teststack.Stack) {
				queue := s.CreateQueue("jobs", nil)
				s.Send(queue, "loads the queue")
				s.WantDrained("jobs", "loads the queue")
				if c.hasMessage {
					s.Send(queue, "job")
				}
				testcheck.Elapse(time.Second)

				restore := s.Control.Intercept(func(topicd.Passing) topicd.Fault { return topicd.Fault{Delay: c.latency} })
				ctx, leave := context.WithCancel(t.Context())
				time.AfterFunc(c.patience, leave)
				_, err := s.Do(ctx, s.Request("ReceiveMessage", object{"QueueUrl": queue, "WaitTimeSeconds": c.waitSeconds}))
				testcheck.Must(t, err)

				restore()
				testcheck.Elapse(2 * c.latency)
				if got := errorCodes(t, registry); !slices.Equal(got, []string{c.want}) {
					t.Errorf("the metric has the error codes %q, want %s", got, c.want)
				}
			})
		})
	}
}

// On a busy queue, a client works well with a timeout below its wait, because its receives never have to wait.
func TestOutageCountsIfWorkersTimeOutBeforeTheirWaitEnds(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	measured := teststack.Options{Gateway: func(o *gateway.Options) { o.Registerer = registry }}

	teststack.Run(t, measured, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("jobs", nil)
		s.Send(queue, "loads the queue")
		s.WantDrained("jobs", "loads the queue")
		s.Send(queue, "job")

		defer s.Control.Intercept(func(topicd.Passing) topicd.Fault { return topicd.Fault{Drop: true} })()
		for range 5 {
			ctx, leave := context.WithCancel(t.Context())
			leave()
			_, err := s.Do(ctx, s.Request("ReceiveMessage", object{"QueueUrl": queue, "WaitTimeSeconds": 20}))
			testcheck.Must(t, err)
			testcheck.Elapse(5 * time.Second)
		}

		if got := errorCodes(t, registry); !slices.Contains(got, "ServiceUnavailable") {
			t.Errorf("the metric has the error codes %q, want ServiceUnavailable", got)
		}
	})
}

// errorCodes returns the codes other than OK under which requests were counted.
func errorCodes(t *testing.T, registry prometheus.Gatherer) (codes []string) {
	t.Helper()
	families, err := registry.Gather()
	testcheck.Must(t, err)

	for _, family := range families {
		if family.GetName() != "sqsgate_gateway_requests_total" {
			continue
		}
		for _, m := range family.GetMetric() {
			for _, label := range m.GetLabel() {
				if label.GetName() == "code" && label.GetValue() != "OK" {
					codes = append(codes, label.GetValue())
				}
			}
		}
	}
	return codes
}
