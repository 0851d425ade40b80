package cluster

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"sqsgate/members"
)

// YDB can keep the session of a dead process without a time limit (internal/ydb/CONTRACT.md), so being
// registered does not prove that a gateway is alive. While any registration is in doubt, every gateway renews
// its own, and ignores those that stay unchanged. A healthy deployment has none in doubt, and writes nothing.

const (
	// renewInterval is the shortest time between two renewals. A gateway renews at its next read of the
	// owners after that. Each renewal makes all gateways read, whatever their session timeouts.
	renewInterval = 2 * time.Second
	// minSilenceLimit exceeds rejoinGrace, and allows for three renewals.
	minSilenceLimit = 10 * time.Second
)

// SilenceLimit returns how long a registration that is in doubt may stay unchanged before this gateway ignores
// it. A dead gateway's session normally expires much earlier.
func (c *Cluster) SilenceLimit() time.Duration {
	return max(minSilenceLimit, 4*c.opts.SessionTimeout)
}

// version identifies the data of one session.
type version struct {
	order uint64
	data  string
}

// silence is what this gateway has seen of one version of a registration.
type silence struct {
	// length is how long this gateway has watched the version without a break, while a registration was in doubt.
	length time.Duration
	// displaced means that the gateway was excluded at some time, and has not responded to a probe since.
	displaced bool
	dead      bool
}

// inDoubt reports whether gateways must renew their registrations: if some session is not that of a member,
// or a probe has failed. It depends on the registrations alone, so all gateways agree.
func inDoubt(all []members.Registration, roster *members.Roster) bool {
	hasProbes := func(g members.Registration) bool { return len(g.Probes) > 0 }
	return len(roster.Members()) < len(all) || slices.ContainsFunc(all, hasProbes)
}

// reviewSilences renews this gateway's registration if that is due, and divides all registrations into those that
// count and those of dead gateways. elapsed is the time since the previous read of the owners. c.mu is held.
func (c *Cluster) reviewSilences(ctx context.Context, all []members.Registration, elapsed time.Duration) (live, dead []members.Registration) {
	roster := members.NewRoster(all)
	if !inDoubt(all, roster) {
		c.silences = nil
		c.renewed = time.Now()
		return all, nil
	}
	if time.Since(c.renewed) >= renewInterval {
		c.renewed = time.Now()
		c.self.Renewal++
		c.publish()
	}
	before := c.silences
	c.silences = make(map[version]silence, len(all))
	for _, g := range all {
		key := version{g.Order, g.Encode()}
		s, known := before[key]
		if known {
			s.length += elapsed
		}
		s = c.judge(ctx, &g, s, roster)
		c.silences[key] = s
		if s.dead {
			dead = append(dead, g)
		} else {
			live = append(live, g)
		}
	}
	return live, dead
}

// restartSilences is called after a break in this gateway's reads. The others may have been cut off too, so
// each gets the whole limit again. c.mu is held.
func (c *Cluster) restartSilences() {
	for key, s := range c.silences {
		if !s.dead {
			s.length = 0
			c.silences[key] = s
		}
	}
}

// judge decides whether a silence means that the gateway is dead. c.mu is held.
//
// Earlier releases never renew, so their silence counts only once they are out of service anyway: another gateway
// has displaced them, and their peer port, if they have one, responds to nobody.
func (c *Cluster) judge(ctx context.Context, g *members.Registration, s silence, roster *members.Roster) silence {
	excluded := g.Stage != members.Leaving && roster.Excluded(g.ID) != nil
	s.displaced = (s.displaced || excluded) && !c.mayRespond(g, roster)
	wasDead := s.dead
	s.dead = s.length >= c.SilenceLimit() && (g.Renewal > 0 || s.displaced)
	if s.dead && !wasDead {
		c.log.LogAttrs(ctx, slog.LevelWarn, "ignoring a gateway registration that is not renewed",
			slog.String("name", g.Name), slog.String("peer", g.Peer), slog.Duration("silence", s.length))
	}
	return s
}

// mayRespond reports whether a gateway has a peer port that this gateway or a member has not failed to connect to. c.mu is held.
func (c *Cluster) mayRespond(g *members.Registration, roster *members.Roster) bool {
	if g.Peer == "" {
		return false
	}
	connects := func(m members.Member) bool {
		other, _ := roster.Registration(m.ID)
		return m.ID != g.ID && other.Probes[g.ID] == ""
	}
	return !c.probeFailed(g.ID) || slices.ContainsFunc(roster.Members(), connects)
}
