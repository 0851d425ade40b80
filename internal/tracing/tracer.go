package tracing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.40.0"
	"go.opentelemetry.io/otel/trace"
)

const (
	// batchDelay is the longest time that a span waits for its batch to fill.
	batchDelay = time.Second
	// flushTimeout bounds the export of the remaining spans in Close.
	flushTimeout = 250 * time.Millisecond
)

// Options configure a Tracer. Headers, certificates and compression of the export come from the
// standard OTEL_EXPORTER_OTLP_* variables, and the resource from OTEL_SERVICE_NAME and
// OTEL_RESOURCE_ATTRIBUTES.
type Options struct {
	// Endpoint is the http or https URL of an OTLP/HTTP collector. It is required. Without a path,
	// /v1/traces is used.
	Endpoint string
	// SampleRatio is the fraction of requests to trace among those without a sampling decision.
	SampleRatio float64
	// ExportTimeout bounds the export of one batch, including retries; default 10 s.
	ExportTimeout time.Duration
	// Instance is the service.instance.id of this process.
	Instance string
	// Logger receives export failures; nil discards them.
	Logger *slog.Logger
	// Registerer receives the metrics; nil keeps them unregistered.
	Registerer prometheus.Registerer
}

// Tracer samples finished requests and exports their spans. It is safe for concurrent use.
type Tracer struct {
	ratio    float64
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	exporter *exporter
}

// New starts a Tracer. It does not contact the collector until there are spans to export.
func New(ctx context.Context, opts Options) (*Tracer, error) {
	// The OTLP exporter would silently replace an unusable endpoint with localhost.
	endpoint, err := url.Parse(opts.Endpoint)
	isHTTP := err == nil && (endpoint.Scheme == "http" || endpoint.Scheme == "https")
	if !isHTTP || endpoint.Hostname() == "" {
		return nil, errors.New("the collector endpoint is not an http or https URL")
	}
	if strings.Trim(endpoint.Path, "/") == "" {
		endpoint.Path = "/v1/traces"
	}
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	timeout := cmp.Or(opts.ExportTimeout, 10*time.Second)
	service, err := resource.New(ctx, resource.WithTelemetrySDK(),
		resource.WithAttributes(semconv.ServiceName("sqsgate"), semconv.ServiceInstanceID(opts.Instance)), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("reading OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	otlp, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(endpoint.String()),
		otlptracehttp.WithRetry(otlptracehttp.RetryConfig{Enabled: true, InitialInterval: timeout / 20, MaxInterval: timeout / 4, MaxElapsedTime: timeout}))
	if err != nil {
		return nil, fmt.Errorf("creating the OTLP exporter: %w", err)
	}
	t := &Tracer{ratio: opts.SampleRatio, exporter: newExporter(otlp, endpoint.Host, opts)}
	t.provider = sdk.NewTracerProvider(sdk.WithResource(service),
		sdk.WithSampler(sdk.AlwaysSample()), // Finish samples before it creates spans.
		sdk.WithBatcher(t.exporter, sdk.WithMaxQueueSize(maxQueuedSpans), sdk.WithMaxExportBatchSize(maxBatchSpans),
			sdk.WithBatchTimeout(batchDelay), sdk.WithExportTimeout(timeout)))
	t.tracer = t.provider.Tracer("sqsgate", trace.WithSchemaURL(semconv.SchemaURL))
	return t, nil
}

// Close exports the queued spans and stops the Tracer. It gives up after flushTimeout, or at once
// if the last export failed. It is idempotent.
func (t *Tracer) Close() {
	if t.exporter.failing.Load() {
		t.exporter.abort()
	}
	timer := time.AfterFunc(flushTimeout, t.exporter.abort)
	defer timer.Stop()
	_ = t.provider.Shutdown(context.Background()) // The exporter logs its own failures.
}
