// This file reads and writes the settings of a catalog that has a format level, in the form that every release since 0.4
// has stored. The settings name a placeholder as the default consumer, and the real consumer is in another field. Releases
// 0.3 and 0.4 ignore the level, and exit only if the settings differ from their own, so the placeholder also keeps them
// away from the data.

package replica

import "cmp"

// upgradedConsumer is the placeholder consumer name. It appears in the error with which older releases exit.
const upgradedConsumer = "THE-DEPLOYMENT-IS-UPGRADED-AND-NEEDS-A-NEWER-SQSGATE"

// storedForm returns the record as it is written to the catalog log. A record with a format level gets a placeholder as
// its default consumer, which makes older releases exit instead of misreading the catalog.
func (r Record) storedForm() Record {
	if r.Protocol == 0 || r.Deployment == nil {
		return r
	}
	r.DefaultConsumer = r.Deployment.Consumer
	r.Deployment = &Deployment{QueueRoot: r.Deployment.QueueRoot, Consumer: upgradedConsumer}
	return r
}

func (r *Record) fromStoredForm() {
	consumer := cmp.Or(r.DefaultConsumer, r.Consumer)
	if consumer == "" || r.Deployment == nil {
		return
	}
	r.Deployment.Consumer = consumer
	r.Consumer = ""
	r.DefaultConsumer = ""
}
