package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"sqsgate/internal/ydb"
	"sqsgate/members"
)

// CheckProtocols fails if a registered gateway lacks the peer protocol of this one, and so cannot read what this one
// stores. Call it before [Options.After] is closed. It leaves that gateway undisturbed, and retries an unavailable
// server until ctx ends.
//
// The session of a gateway that has crashed lasts for a while, so the check fails only after [Cluster.SilenceLimit].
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
		const remedy = "stop them, or if they have stopped, drop the coordination node"
		return fmt.Errorf("gateways of release 0.7 or earlier are still registered: %s; %s %s", strings.Join(names, ", "), remedy, c.node)
	}
	return nil
}

// awaitOutdated watches the registrations until none lacks this gateway's protocol, or until SilenceLimit has passed. It
// returns the quoted names of those that remain.
func (c *Cluster) awaitOutdated(ctx context.Context) (names []string, _ error) {
	// A Holder must register in order to read. One that is leaving and has no address gets neither queues nor requests.
	observer := members.Registration{ID: NewID(), Name: c.opts.Name, Protocols: c.opts.Protocols, Stage: members.Leaving, Renewal: 1}
	holder := c.newHolder()
	holder.SetData(observer.Encode())

	deadline := time.Now().Add(c.SilenceLimit())
	err := holder.Hold(ctx, func(seen ydb.Observation) {
		names = c.outdated(seen.Owners)
		if len(names) == 0 || seen.Sent.After(deadline) {
			holder.Release()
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
