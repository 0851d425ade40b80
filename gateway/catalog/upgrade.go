package catalog

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/internal/format"
	"sqsgate/internal/retry"
)

// A gateway of peer protocol 3 would misread the records of protocol 4, and lose them with its next
// snapshot. The membership keeps it out only while newer gateways are registered, so the upgrade is also
// recorded in the log. The only record that stops such a gateway is one with other settings. From the
// upgrade on, the settings therefore name a placeholder as their consumer, and another field has the
// real one.
const (
	upgradedProtocol = 4
	// upgradedConsumer appears in the error with which an earlier version exits.
	upgradedConsumer = "THE-DEPLOYMENT-IS-UPGRADED-AND-NEEDS-A-NEWER-SQSGATE"
	// upgradeRetry is the time between attempts to record the upgrade.
	upgradeRetry = 5 * time.Second
)

// disguised returns the record as it is stored.
func (r record) disguised() record {
	if r.Protocol > 0 && r.Deployment != nil {
		r.Consumer, r.Deployment = r.Deployment.Consumer, &Deployment{QueueRoot: r.Deployment.QueueRoot, Consumer: upgradedConsumer}
	}
	return r
}

// undisguise is the inverse of disguised.
func (r *record) undisguise() {
	if r.Consumer != "" && r.Deployment != nil {
		r.Deployment.Consumer, r.Consumer = r.Consumer, ""
	}
}

// Level returns the format level of the deployment. Every gateway can read the formats up to it, and
// it never falls. It takes no lock.
func (c *Catalog) Level() format.Level { return c.opts.Level() }

// UpgradeRecorded returns a channel that is closed once the log keeps gateways of peer protocol 3 from
// starting. See Options.AwaitUpgrade.
func (c *Catalog) UpgradeRecorded() <-chan struct{} { return c.upgraded.Done() }

// noteUpgrade closes the channel of UpgradeRecorded if the state says so. c.mu is held.
func (c *Catalog) noteUpgrade() {
	if c.state.protocol >= upgradedProtocol {
		c.setUpgraded()
	}
}

// recordUpgrade records the upgrade when the membership allows it, unless ctx ends first.
func (c *Catalog) recordUpgrade(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.upgraded, cancel)()
	if c.opts.AwaitUpgrade == nil || c.await(ctx) != nil {
		return
	}
	for logged := false; c.opts.AwaitUpgrade(ctx) && c.upgraded.Err() == nil; retry.Wait(ctx, upgradeRetry, nil) {
		c.mu.RLock()
		recorded, obstacle := c.state.deployment, c.state.obstacle(c.names)
		c.mu.RUnlock()
		switch {
		case recorded == nil && !c.opts.RecordSettings: // the log has no settings that could stop a gateway
			c.setUpgraded()
		case obstacle != nil && !logged: // an earlier version would ignore the record
			logged = true
			c.logger.LogAttrs(ctx, slog.LevelInfo, "the upgrade to peer protocol 4 waits until no move task is active")
		case obstacle == nil && recorded != nil:
			// A failure means that ctx has ended or that the log is blocked, which Writable reports.
			_, _ = c.write(ctx, record{Op: opSettings, Deployment: recorded, Replaces: recorded, Protocol: upgradedProtocol})
			if c.upgraded.Err() != nil {
				c.logger.LogAttrs(ctx, slog.LevelInfo, "deployment upgraded; gateways of earlier versions can no longer join",
					slog.Int("peer_protocol", upgradedProtocol))
			}
		}
	}
}
