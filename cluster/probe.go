package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/cluster/members"
	"sqsgate/internal/retry"
)

const (
	// A gateway is probed every probeInterval, or every reprobeInterval after a failure. Suspect
	// shortens the interval to no less than minProbeInterval.
	probeInterval, reprobeInterval, minProbeInterval = time.Second, 500 * time.Millisecond, 100 * time.Millisecond
	// maxProbeResults and maxProbeError keep a registration small, because every gateway reads all of them at each change.
	// The server's limit is 1 MiB.
	maxProbeResults, maxProbeError = 48, 200
)

// prober is the goroutine that probes one gateway. Cluster.mu guards its result.
type prober struct {
	cancel context.CancelFunc
	wake   chan struct{}
	done   bool   // a probe has completed
	result string // the first error of the current run of failures; empty after a success
}

func (p *prober) hurry() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// Suspect reports that a request could not reach a gateway, so that it is probed at once. A gateway
// is evicted when the probes of all other members fail.
func (c *Cluster) Suspect(id members.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.probers[id]; p != nil && p.result == "" {
		p.hurry()
	}
}

// connect runs one probe. Its limit lets peers evict a hung process before its session expires.
func (c *Cluster) connect(ctx context.Context, target members.Member) error {
	limit := c.opts.SessionTimeout * 3 / 5
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := c.opts.Probe(ctx, target)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("no handshake within %v", limit)
	}
	return err
}

// checkAddress verifies that the advertised address leads to this process.
func (c *Cluster) checkAddress(ctx context.Context) error {
	if c.opts.Probe == nil {
		return nil
	}
	if err := c.connect(ctx, members.Member{ID: c.opts.ID, Name: c.opts.Name, Peer: c.opts.Peer, Protocols: c.opts.Protocols}); err != nil {
		return fmt.Errorf("it cannot connect to its own advertised address %s: %w", c.opts.Peer, err)
	}
	return nil
}

// updateProbers starts and stops probers so that an active gateway probes all that are not leaving. c.mu is held.
func (c *Cluster) updateProbers(ctx context.Context, roster *members.Roster) {
	wanted := make(map[members.ID]bool)
	for _, g := range c.probeTargets(roster) {
		probes := c.opts.Probe != nil && c.self.Stage == members.Active
		isTarget := g.ID != c.opts.ID && g.Peer != "" && g.Stage != members.Leaving
		if !probes || !isTarget {
			continue
		}
		wanted[g.ID] = true
		if c.probers[g.ID] == nil {
			probing, cancel := context.WithCancel(ctx)
			p := &prober{cancel: cancel, wake: make(chan struct{}, 1)}
			if _, live := roster.Registration(g.ID); !live {
				p.done = true
				p.result = "its registration is not renewed"
			}
			c.probers[g.ID] = p
			c.tasks.Go(func() { c.probe(probing, p, g.Member()) })
		}
	}
	for id, p := range c.probers {
		if !wanted[id] {
			p.cancel()
			delete(c.probers, id)
		}
	}
	for _, g := range roster.Registrations() { // confirm or refute the failures that others report
		for id, result := range g.Probes {
			if p := c.probers[id]; p != nil && result != "" && p.result == "" {
				p.hurry()
			}
		}
	}
}

// probeTargets returns the registrations of a roster and those of dead gateways. A gateway that does not know
// of those deaths evicts them only as long as all the others publish their failed probes. c.mu is held.
func (c *Cluster) probeTargets(roster *members.Roster) []members.Registration {
	targets := roster.Registrations()
	for _, g := range c.dead {
		if _, counts := roster.Registration(g.ID); !counts {
			targets = append(targets, g)
		}
	}
	return targets
}

// probeFailed reports whether the last probe of a gateway failed. c.mu is held.
func (c *Cluster) probeFailed(id members.ID) bool {
	p := c.probers[id]
	return p != nil && p.result != ""
}

func (c *Cluster) probe(ctx context.Context, p *prober, target members.Member) {
	for {
		err := c.connect(ctx, target)
		if ctx.Err() != nil {
			return
		}
		interval := probeInterval
		if err != nil {
			interval = reprobeInterval
		}
		c.recordProbe(ctx, p, target, err)
		if !retry.Wait(ctx, minProbeInterval, nil) || !retry.Wait(ctx, interval-minProbeInterval, p.wake) {
			return
		}
	}
}

func (c *Cluster) recordProbe(ctx context.Context, p *prober, target members.Member, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.done && (err == nil) == (p.result == "") {
		return
	}
	p.done = true
	p.result = ""
	if err != nil {
		p.result = fmt.Sprintf("%.*s", maxProbeError, err)
		c.log.LogAttrs(ctx, slog.LevelWarn, "cannot connect to gateway",
			slog.String("name", target.Name), slog.String("peer", target.Peer), slog.Any("error", err))
	}
	c.publish()
}

// probeResults returns the results that other gateways need: all failures, and the successes of
// joining gateways. c.mu is held.
func (c *Cluster) probeResults() map[members.ID]string {
	results := make(map[members.ID]string)
	for _, g := range c.probeTargets(c.roster.Load()) {
		p := c.probers[g.ID]
		if p == nil || !p.done {
			continue
		}
		reported := p.result != "" || g.Stage == members.Joining
		if reported && len(results) < maxProbeResults {
			results[g.ID] = p.result
		}
	}
	return results
}
