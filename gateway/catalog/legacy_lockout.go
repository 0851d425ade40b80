package catalog

import (
	"cmp"

	"sqsgate/internal/format"
)

// This file is needed while gateways of releases 0.3 and 0.4 may be started.
//
// They do not check the level in the log, and the only record that stops them is one with other settings.
// Once a level is recorded, the stored settings therefore name a placeholder as their consumer. Another
// field has the real consumer, and a release that lacks the level does not know that field.

// upgradedConsumer is the placeholder. It appears in the error with which those releases exit.
const upgradedConsumer = "THE-DEPLOYMENT-IS-UPGRADED-AND-NEEDS-A-NEWER-SQSGATE"

// storedForm returns the record as it is stored.
func (r record) storedForm() record {
	if r.Protocol == 0 || r.Deployment == nil {
		return r
	}
	if r.Protocol <= format.Cursors {
		r.Consumer = r.Deployment.Consumer // release 0.4 reads it
	} else {
		r.DefaultConsumer = r.Deployment.Consumer
	}
	r.Deployment = &Deployment{QueueRoot: r.Deployment.QueueRoot, Consumer: upgradedConsumer}
	return r
}

// fromStoredForm is the inverse of storedForm.
func (r *record) fromStoredForm() {
	consumer := cmp.Or(r.DefaultConsumer, r.Consumer)
	if consumer == "" || r.Deployment == nil {
		return
	}
	r.Deployment.Consumer = consumer
	r.Consumer = ""
	r.DefaultConsumer = ""
}
