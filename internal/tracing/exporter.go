package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"sqsgate/internal/repeats"
)

const (
	// maxQueuedSpans bounds the spans that are queued or being exported.
	maxQueuedSpans = 8192
	maxBatchSpans  = 1024
)

// exporter wraps the OTLP exporter. It counts queued spans, can be aborted, and reports failures
// itself, because the SDK would print each of them to standard error.
type exporter struct {
	sdk.SpanExporter
	collector string // host and port
	log       *slog.Logger

	queued  atomic.Int64
	failing atomic.Bool // the last export failed
	aborted context.Context
	abort   context.CancelFunc

	// The batch processor serializes exports, which are the only users of these fields.
	failures repeats.Line
	warned   bool // a failure was logged, and no recovery since

	exported, failed, dropped prometheus.Counter
}

func newExporter(otlp sdk.SpanExporter, collector string, opts Options) *exporter {
	spans := promauto.With(opts.Registerer).NewCounterVec(prometheus.CounterOpts{
		Name: "sqsgate_trace_spans_total",
		Help: "Sampled spans by outcome: exported, failed (the collector did not accept their batch) or dropped (the export queue was full).",
	}, []string{"outcome"})
	e := &exporter{
		SpanExporter: otlp,
		collector:    collector,
		log:          opts.Logger,
		exported:     spans.WithLabelValues("exported"),
		failed:       spans.WithLabelValues("failed"),
		dropped:      spans.WithLabelValues("dropped"),
	}
	e.aborted, e.abort = context.WithCancel(context.Background())
	return e
}

// reserve reports whether the queue has room for n more spans, and claims it.
func (e *exporter) reserve(n int) bool {
	if e.queued.Add(int64(n)) <= maxQueuedSpans {
		return true
	}
	e.queued.Add(-int64(n))
	e.dropped.Add(float64(n))
	return false
}

// ExportSpans exports a batch, or discards it on failure. It always returns nil.
func (e *exporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	defer e.queued.Add(-int64(len(spans)))
	err := e.aborted.Err()
	if err == nil {
		limited, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(e.aborted, cancel)()
		err = e.SpanExporter.ExportSpans(limited, spans)
	}
	e.failing.Store(err != nil)
	if err == nil {
		e.exported.Add(float64(len(spans)))
		if e.warned {
			e.warned = false
			e.log.LogAttrs(ctx, slog.LevelInfo, "trace export has recovered", slog.String("collector", e.collector))
		}
		return nil
	}
	e.failed.Add(float64(len(spans)))
	// A recovery does not reset failures, so a collector that rejects every other batch cannot flood the log.
	if !e.warned && e.failures.Due() {
		e.warned = true
		e.log.LogAttrs(ctx, slog.LevelWarn, "cannot export traces; spans are discarded", slog.String("collector", e.collector),
			slog.String("error", fmt.Sprintf("%.512s", err.Error()))) // It may quote a response of any size.
	}
	return nil
}
