package catalog

import (
	"cmp"

	"sqsgate/gateway/catalog/internal/replica"
)

// NotEnforced stands for the settings of a gateway that ignores policies.
const NotEnforced = "off"

// RecordEnforcement stores under which settings the gateway enforces policies, unless the log has them. It does nothing
// without Options.RecordSettings, and may be called from Options.Admitting onward. It does not wait for the write, because
// the database may accept none.
func (c *Catalog) RecordEnforcement(settings string) error {
	if !c.opts.RecordSettings || settings == cmp.Or(c.Enforcement().Settings, NotEnforced) {
		return nil
	}

	own := replica.Enforcement{Settings: settings}
	seq, _, err := c.log.Enqueue(replica.Record{Op: replica.OpSettings, Deployment: new(c.names.Deployment()), Enforcement: own})
	if err != nil {
		return err
	}
	c.log.Detach(seq)
	return nil
}
