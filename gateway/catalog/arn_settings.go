package catalog

import (
	"context"
	"time"

	"sqsgate/gateway/catalog/internal/replica"
)

// ARNSettings holds the settings that decide which ARNs match a queue or an SNS topic.
type ARNSettings = replica.ARNSettings

// arnSettingsWait bounds the wait for the record of changed ARNSettings.
const arnSettingsWait = 3 * time.Second

// RecordARNSettings stores the gateway's settings for ARNs, unless the log has them. It needs Options.RecordSettings, and
// may be called from Options.Admitting onward.
//
// The record precedes this gateway's later changes, such as a policy that names the account. RecordARNSettings waits for
// it only if it replaces other values, and only briefly, because the database may accept no writes. After an error from
// that wait, the record stays queued.
func (c *Catalog) RecordARNSettings(ctx context.Context, own ARNSettings) error {
	recorded := c.ARNSettings()
	if recorded == own {
		return nil
	}

	seq, result, err := c.log.Enqueue(replica.Record{Op: replica.OpSettings, Deployment: new(c.names.Deployment()), ARNSettings: own})
	if err != nil {
		return err
	}
	defer c.log.Detach(seq)
	if recorded.CompletedBy(own) == own {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, arnSettingsWait)
	defer cancel()
	select {
	case <-result:
		return nil
	case <-ctx.Done():
		return unavailable(ctx.Err())
	}
}
