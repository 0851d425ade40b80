package catalog

import (
	"context"
	"time"

	"sqsgate/gateway/catalog/internal/replica"
)

// accountWait bounds the wait for the record of a changed account.
const accountWait = 3 * time.Second

// RecordAccount stores the account in the gateway's ARNs, unless the log has it. It needs Options.RecordSettings, and
// may be called from Options.Admitting onward.
//
// The record precedes this gateway's later changes, such as a policy that names the account. RecordAccount waits for it
// only if it replaces another account, and only briefly, because the database may accept no writes. After an error from
// that wait, the record stays queued.
func (c *Catalog) RecordAccount(ctx context.Context, account string) error {
	recorded := c.Account()
	if recorded == account {
		return nil
	}

	seq, result, err := c.log.Enqueue(replica.Record{Op: replica.OpSettings, Deployment: new(c.names.Deployment()), Account: account})
	if err != nil {
		return err
	}
	defer c.log.Detach(seq)
	if recorded == "" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, accountWait)
	defer cancel()
	select {
	case <-result:
		return nil
	case <-ctx.Done():
		return unavailable(ctx.Err())
	}
}
