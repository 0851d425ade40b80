package main

import (
	"time"

	"sqsgate/gateway"
)

// embeddedDepthWait is how long a scrape waits for new counts from the embedded server.
const embeddedDepthWait = 250 * time.Millisecond

// exportDepth registers the metrics of queue depth and age.
func (p *gatewayProcess) exportDepth() error {
	filter, err := p.cfg.Metrics.Filter()
	if err != nil {
		return err
	}
	opts := gateway.DepthOptions{MaxQueues: p.cfg.Metrics.MaxQueues, Filter: filter}
	if p.cfg.Embedded() {
		opts.Wait = embeddedDepthWait
	}
	p.depth = p.edge.NewDepthMetrics(opts)
	return p.reg.Register(p.depth)
}
