package main

import (
	"context"

	"sqsgate/gateway/admin"
)

// checks returns the checks of /readyz by name.
func (p *gatewayProcess) checks() map[string]admin.Check {
	checks := map[string]admin.Check{
		"connection": func(context.Context) error { return p.conn.Ready() },
		"catalog":    func(context.Context) error { return p.catalog.Ready() },
		"edge":       func(context.Context) error { return p.server.Ready() },
	}
	if p.membership != nil {
		checks["gateways"] = func(context.Context) error { return p.membership.ready() }
	}
	if p.store != nil {
		checks["store"] = func(context.Context) error { return p.store.Writable() }
	} else {
		checks["database"] = func(context.Context) error { return p.catalog.Writable() }
	}
	return checks
}

// healthy decides the health paths of the SQS port. Compose files start an application when they
// succeed, so the declared queues must exist by then.
func (p *gatewayProcess) healthy(ctx context.Context) bool {
	for _, check := range p.checks() {
		if check(ctx) != nil {
			return false
		}
	}
	return p.declaredAll.Load()
}
