package main

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sqsgate/cluster"
	"sqsgate/gateway"
	"sqsgate/internal/retry"
	"sqsgate/members"
)

const (
	// heartbeatWait is the time within which a running gateway writes several heartbeats.
	heartbeatWait = time.Second
	// olderCheckTimeout bounds the delay that rejectOlderGateways adds to a start.
	olderCheckTimeout = 3 * time.Second
)

// rejectOlderGateways fails while gateways of an older protocol are running. This gateway could
// not join them, but it would create and adopt queues that they serve from the wrong journal.
func (p *gatewayProcess) rejectOlderGateways(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, olderCheckTimeout)
	defer cancel()
	older, err := runningOlder(ctx, func() ([]members.Member, error) {
		if err := connected(ctx, p.conn); err != nil {
			return nil, err
		}
		return cluster.Beating(ctx, p.conn.Topics(), p.conn.Database(), p.cfg.StateRoot)
	})
	if err != nil {
		p.log.Warn("cannot check for gateways of an older version", slog.Any("error", err))
	}
	if len(older) > 0 {
		return fmt.Errorf("gateways of an older version serve %s: %q; stop all of them before starting this version", p.conn.Database(), older)
	}
	return nil
}

// runningOlder returns the names of members with an older protocol. A killed gateway stays listed
// for a while, so only those count whose heartbeat advances.
func runningOlder(ctx context.Context, list func() ([]members.Member, error)) (names []string, err error) {
	before, err := list()
	before = slices.DeleteFunc(before, func(m members.Member) bool { return m.Protocols.Max >= gateway.PeerProtocolMin })
	if err != nil || len(before) == 0 {
		return nil, err
	}
	if !retry.Wait(ctx, heartbeatWait, nil) {
		return nil, ctx.Err()
	}
	after, err := list()
	for _, m := range before {
		if slices.ContainsFunc(after, func(now members.Member) bool { return now.ID == m.ID && now.Last > m.Last }) {
			names = append(names, m.Name)
		}
	}
	return names, err
}
