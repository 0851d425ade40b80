package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// readyPoll is how often a gateway that has not been ready yet checks whether it is.
const readyPoll = 50 * time.Millisecond

var errNotDeclared = errors.New("the declared queues and topics do not exist yet")

// checks returns the checks of /readyz by name. A restore from saved definitions is ready only when it is complete.
func (p *gatewayProcess) checks() map[string]admin.Check {
	checks := p.servingChecks()
	if p.cfg.Definitions != "" {
		checks["declarations"] = func(context.Context) error { return p.declarationsExist() }
	}
	return checks
}

// servingChecks returns the checks that do not depend on the declarations.
func (p *gatewayProcess) servingChecks() map[string]admin.Check {
	checks := map[string]admin.Check{
		"connection": func(context.Context) error { return p.conn.Ready() },
		"catalog":    func(context.Context) error { return p.catalogLoaded() },
		"edge":       func(context.Context) error { return p.server.Ready() },
	}
	if p.membership != nil {
		checks["gateways"] = func(context.Context) error { return p.membership.ready() }
	}
	if p.store != nil {
		checks["store"] = func(context.Context) error { return p.store.Writable() }
	} else {
		checks["database"] = func(context.Context) error { return p.databaseWritable() }
	}
	return checks
}

// catalogLoaded fails until the catalog has been read once. After that, known queues are served without its tablet, whose
// outage would otherwise make all gateways unready at once. Lost permissions are no such outage.
func (p *gatewayProcess) catalogLoaded() error {
	err := p.catalog.Ready()
	if ydb.Denied(err) {
		return err
	}

	select {
	case <-p.catalog.Admitted():
		return nil
	default:
		return err
	}
}

// databaseWritable fails if the catalog can be read but not written, as in a full database.
func (p *gatewayProcess) databaseWritable() error {
	if readable := p.catalog.Ready() == nil; !readable {
		return nil
	}
	return p.catalog.Writable()
}

// healthy decides the health paths of the SQS port. Compose files start an application when they
// succeed, so the declared queues must exist by then.
func (p *gatewayProcess) healthy(ctx context.Context) bool {
	return p.notReady(ctx) == nil
}

// notReady returns the errors of the failed checks, or errNotDeclared.
func (p *gatewayProcess) notReady(ctx context.Context) error {
	checks := p.servingChecks()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(checks)) {
		if err := checks[name](ctx); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		}
	}
	if len(errs) == 0 {
		return p.declarationsExist()
	}
	return errors.Join(errs...)
}

// declarationsExist fails until the declared queues and topics have been created.
func (p *gatewayProcess) declarationsExist() error {
	if !p.declaredAll.Load() {
		return errNotDeclared
	}
	return nil
}

// announceReady logs "ready" when the gateway first is healthy, unless ctx ends before. If that has to
// wait, it first logs the addresses and the reason. stop ends the wait.
func (p *gatewayProcess) announceReady(ctx context.Context) (stop func()) {
	attrs := p.addresses().attrs()
	why := p.notReady(ctx)
	switch {
	case ctx.Err() != nil:
		return func() {}
	case why == nil:
		p.log.Info("ready", attrs...)
		return func() {}
	}

	level, cause := slog.LevelWarn, slog.Any("error", why)
	if errors.Is(why, errNotDeclared) { // Nothing need have failed, and a failed attempt has its own warning.
		level, cause = slog.LevelInfo, slog.Any("reason", why)
	}
	p.log.Log(ctx, level, "listening, but unable to serve yet", append(slices.Clip(attrs), cause)...)

	return inBackground(context.Background(), func(waiting context.Context) {
		for retry.Wait(waiting, readyPoll, nil) && ctx.Err() == nil {
			if p.healthy(waiting) {
				p.log.Info("ready", attrs...)
				return
			}
		}
	})
}
