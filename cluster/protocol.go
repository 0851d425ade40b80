package cluster

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"sqsgate/members"
)

// adjustProtocols raises the lowest protocol of this gateway's registration to its highest, once no older
// gateway has been registered for rejoinGrace. The wait spares a gateway that has only lost its session.
// From then on an older gateway shares no protocol with the members, and is excluded. c.mu is held.
func (c *Cluster) adjustProtocols(ctx context.Context) {
	if !c.opts.RaiseProtocol {
		return
	}
	roster, own := c.roster.Load(), &c.self.Protocols
	if slices.ContainsFunc(roster.Registrations(), c.older) {
		c.olderSeen = time.Now()
	}
	switch {
	case c.olderServes(roster): // it has outranked this gateway, which would otherwise be the one to be excluded
		*own = c.opts.Protocols
	case own.Min < own.Max && roster.Excluded(c.opts.ID) == nil && time.Since(c.olderSeen) >= rejoinGrace:
		own.Min = own.Max
		c.log.LogAttrs(ctx, slog.LevelDebug, "all gateways support the latest peer protocol", slog.Int("protocol", int(own.Max)))
	}
	c.publish()
}

// older reports whether a gateway lacks the highest protocol of this one.
func (c *Cluster) older(g members.Registration) bool { return g.Protocols.Max < c.opts.Protocols.Max }

// olderServes reports whether an older gateway is a member, or is still handing its queues over.
func (c *Cluster) olderServes(roster *members.Roster) bool {
	return slices.ContainsFunc(roster.Registrations(), func(g members.Registration) bool {
		return c.older(g) && (g.Stage == members.Leaving || roster.Excluded(g.ID) == nil)
	})
}

// OnLatestProtocol reports whether this gateway is a member, the server has confirmed that it requires
// its highest protocol, and no gateway without that protocol serves queues. See [Options.RaiseProtocol].
// A registration ends with its session, so the caller must record what has to last longer.
func (c *Cluster) OnLatestProtocol() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	roster := c.roster.Load()
	self, _ := roster.Registration(c.opts.ID)
	return c.down == nil && roster.Excluded(c.opts.ID) == nil && self.Protocols.Min == c.opts.Protocols.Max && !c.olderServes(roster)
}
