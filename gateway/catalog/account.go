package catalog

// Account returns the account that RecordAccount has stored last, or "" if the catalog log has none.
func (c *Catalog) Account() string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.state.account
}

// RecordAccount stores the account in the gateway's ARNs, unless the log has it. It needs Options.RecordSettings, and
// may be called from Options.Admitting onward.
//
// It only queues the record, so a database that accepts no writes does not delay it. The record precedes this gateway's
// later changes, such as a policy that names the account.
func (c *Catalog) RecordAccount(account string) error {
	if c.Account() == account {
		return nil
	}

	data, err := c.encode(&record{Op: opSettings, Deployment: new(c.names.deployment()), Account: account})
	if err != nil {
		return err
	}
	seq, _, err := c.enqueue(data)
	if err == nil {
		c.appender.Complete(seq, outcome{}) // nothing waits for the record, but it stays queued
	}
	return err
}
