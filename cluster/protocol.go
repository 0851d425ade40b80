package cluster

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"sqsgate/members"
)

// adjustProtocols raises the lowest protocol of this gateway's registration to the highest that all
// gateways support. From then on a gateway without that protocol shares none with the members, and is
// excluded. c.mu is held.
func (c *Cluster) adjustProtocols(ctx context.Context) {
	if !c.opts.RaiseProtocol {
		return
	}
	roster := c.roster.Load()
	own := &c.self.Protocols
	c.noteOlder(roster)
	common := c.highestShared()
	switch {
	case servesWithout(roster, own.Min): // it has outranked this gateway, which would otherwise be the one to be excluded
		*own = c.opts.Protocols
	case own.Min < common && roster.Excluded(c.opts.ID) == nil:
		own.Min = common
		c.log.LogAttrs(ctx, slog.LevelDebug, "all gateways support a higher peer protocol", slog.Int("protocol", int(common)))
	}
	c.publish()
}

// noteOlder records the registrations that lack the highest protocol of this gateway. c.mu is held.
func (c *Cluster) noteOlder(roster *members.Roster) {
	for _, g := range roster.Registrations() {
		if g.Protocols.Max < c.opts.Protocols.Max {
			c.olderSeen[g.Protocols.Max] = time.Now()
		}
	}
}

// highestShared returns the highest protocol of all gateways that were registered within rejoinGrace.
// The wait spares a gateway that has only lost its session. c.mu is held.
func (c *Cluster) highestShared() uint32 {
	shared := c.opts.Protocols.Max
	for protocol, seen := range c.olderSeen {
		if time.Since(seen) < rejoinGrace {
			shared = min(shared, protocol)
		}
	}
	return shared
}

// servesWithout reports whether a gateway that lacks a protocol is a member, or is still handing its queues over.
func servesWithout(roster *members.Roster, protocol uint32) bool {
	return slices.ContainsFunc(roster.Registrations(), func(g members.Registration) bool {
		serves := g.Stage == members.Leaving || roster.Excluded(g.ID) == nil
		return serves && g.Protocols.Max < protocol
	})
}

// RequiredProtocol returns the protocol that every gateway needs in order to serve queues: the lowest one in
// this gateway's registration, as the server has confirmed it. See [Options.RaiseProtocol]. It returns
// false while this gateway is not a member, a gateway without that protocol serves queues, or the server has
// yet to confirm a change of that protocol.
// A registration ends with its session, so the caller must record what has to last longer.
func (c *Cluster) RequiredProtocol() (uint32, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	roster := c.roster.Load()
	if c.down != nil || roster.Excluded(c.opts.ID) != nil {
		return 0, false
	}
	self, _ := roster.Registration(c.opts.ID)
	confirmed := self.Protocols == c.self.Protocols
	if !confirmed || servesWithout(roster, self.Protocols.Min) {
		return 0, false
	}
	return self.Protocols.Min, true
}

// OnLatestProtocol reports whether [Cluster.RequiredProtocol] is the highest protocol of this gateway.
func (c *Cluster) OnLatestProtocol() bool {
	required, ok := c.RequiredProtocol()
	return ok && required == c.opts.Protocols.Max
}
