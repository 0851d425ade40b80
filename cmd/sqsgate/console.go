package main

import (
	"log/slog"
	"net/http"

	"sqsgate/gateway/admin"
	"sqsgate/internal/console"
)

// adminHandler returns the handler of the admin port, with the console unless it is turned off.
func (p *gatewayProcess) adminHandler(opts admin.Options) (_ http.Handler, err error) {
	if !p.cfg.Console.Off {
		p.console, err = console.New(console.Options{
			Gateway: p.edge.Console(), Catalog: p.catalog, Checks: opts.Checks, Unserved: opts.Queues,
			Token: opts.Token, ReadOnly: p.cfg.Console.ReadOnly, Version: versionLine(), Audit: p.audit, Logger: p.log,
		})
		if err != nil {
			return nil, err
		}
		opts.Console = p.console
	}
	return admin.New(opts)
}

// announceConsole logs the address of the console, if it can be used.
func (p *gatewayProcess) announceConsole() {
	if p.console == nil || p.cfg.AdminToken == "" && !onLoopback(p.admin) {
		return
	}
	scheme := "http"
	if p.certs.admin.Store != nil {
		scheme = "https"
	}
	p.log.Info("serving the web console", slog.String("url", scheme+"://"+reachable(p.admin)+"/ui/"))
}
