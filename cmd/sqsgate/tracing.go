package main

import (
	"context"
	"fmt"
	"os"

	"sqsgate/config"
	"sqsgate/internal/tracing"
)

// startTracing creates the tracer if a collector is configured.
func (p *gatewayProcess) startTracing(ctx context.Context) (err error) {
	if p.cfg.OTLP.Endpoint == "" {
		return nil
	}
	p.tracer, err = tracing.New(ctx, tracing.Options{
		Endpoint:    p.cfg.OTLP.Endpoint,
		SampleRatio: p.cfg.OTLP.SampleRatio,
		Instance:    p.instanceName(),
		Logger:      p.log,
		Registerer:  p.reg,
	})
	if err != nil {
		return fmt.Errorf("starting tracing: %w", err)
	}
	return nil
}

// checkTracing returns the error of startTracing. A tracer without spans does not contact the collector.
func checkTracing(ctx context.Context, cfg config.Config) error {
	if cfg.OTLP.Endpoint == "" {
		return nil
	}

	tracer, err := tracing.New(ctx, tracing.Options{Endpoint: cfg.OTLP.Endpoint})
	if err != nil {
		return fmt.Errorf("starting tracing: %w", err)
	}
	tracer.Close()
	return nil
}

// instanceName distinguishes this gateway from others in traces.
func (p *gatewayProcess) instanceName() string {
	if p.cfg.Peer.Name != "" {
		return p.cfg.Peer.Name
	}
	host, _ := os.Hostname() // The address alone is still useful.
	return host + "/" + reachable(p.sqs)
}
