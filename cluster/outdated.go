package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"sqsgate/cluster/members"
	"sqsgate/internal/ydb"
)

// restartGrace is how long a coordination node that has restarted keeps all sessions beyond their timeouts.
const restartGrace = 10 * time.Second

// CheckProtocols fails if a registered gateway lacks the peer protocol of this one, and so cannot read what this one
// stores. Call it before [Options.After] is closed. It leaves that gateway undisturbed, and retries an unavailable
// server until ctx ends.
//
// The session of a gateway that has crashed lasts for a while, and longer if the server has restarted too, so the check
// fails only after about 20 s.
func (c *Cluster) CheckProtocols(ctx context.Context) error {
	var names []string
	checked := c.until(ctx, func(ctx context.Context) (err error) {
		names, err = c.awaitOutdated(ctx)
		return err
	})
	switch {
	case !checked:
		return ctx.Err()
	case len(names) > 0:
		const remedy = "stop them and start again, or if they stay registered after they have stopped, drop the coordination node"
		return fmt.Errorf("gateways of release 0.7 or earlier are still registered: %s; %s %s", strings.Join(names, ", "), remedy, c.node)
	}
	return nil
}

// awaitOutdated watches the registrations until none lacks this gateway's protocol, or until a dead one must be gone.
// It returns the quoted names of those that remain.
func (c *Cluster) awaitOutdated(ctx context.Context) (names []string, _ error) {
	// A Holder must register in order to read. One that is leaving and has no address gets neither queues nor requests.
	observer := members.Registration{ID: NewID(), Name: c.opts.Name, Protocols: c.opts.Protocols, Stage: members.Leaving, Renewal: 1}
	holder := c.newHolder()
	holder.SetData(observer.Encode())

	deadline := time.Now().Add(restartGrace + c.SilenceLimit())
	logged := false
	err := holder.Hold(ctx, func(seen ydb.Observation) {
		names = c.outdated(seen.Owners)
		if len(names) == 0 || seen.Sent.After(deadline) {
			holder.Release()
		} else if !logged {
			logged = true
			c.log.LogAttrs(ctx, slog.LevelWarn, "waiting for gateways of release 0.7 or earlier to stop", slog.String("gateways", strings.Join(names, ", ")))
		}
	})
	if ydb.Missing(err) { // No gateway has ever registered.
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("no session on coordination node %s: %w", c.node, err)
	}
	return names, nil
}

func (c *Cluster) outdated(owners []ydb.Owner) (names []string) {
	for _, o := range owners {
		g, err := members.DecodeRegistration(o.Data)
		if err == nil && g.Protocols.Max < c.opts.Protocols.Min {
			names = append(names, strconv.Quote(g.Name))
		}
	}
	return names
}
