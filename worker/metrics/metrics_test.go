package metrics_test

import (
	"context"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
	"sqsgate/worker/metrics"
)

func TestWorkersShareARegistry(t *testing.T) {
	t.Parallel()
	r := prometheus.NewRegistry()
	for _, queue := range []string{"a", "b", "a"} {
		c, err := metrics.In(r).Counter("jobs_total", "Jobs.", map[string]string{"queue": queue})
		testcheck.Must(t, err)
		c.Inc()
	}

	if got := testcheck.MetricSum(t, r, "jobs_total"); got != 3 {
		t.Errorf("counted %v, want 3", got)
	}
}

func TestNewRejectsAForeignMetricWithTheSameName(t *testing.T) {
	t.Parallel()
	ack := func(context.Context, worker.Message) worker.Outcome { return worker.Ack() }
	for _, name := range []string{"sqsgate_worker_handlers", "sqsgate_worker_panics_total"} {
		r := prometheus.NewRegistry()
		r.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: "of somebody else"}))

		if _, err := worker.New(worker.Options{Client: new(sqs.Client), QueueName: "q", Handler: ack, Metrics: metrics.In(r)}); err == nil {
			t.Errorf("got no error, although another metric has the name %s", name)
		}
	}
}
