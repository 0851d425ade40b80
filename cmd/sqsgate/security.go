package main

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"sqsgate/config"
	"sqsgate/internal/audit"
	"sqsgate/internal/ydb"
)

// security is the part of a gatewayProcess that depends on certificates, keys and the audit log.
type security struct {
	certs   certificates
	keys    *accessKeys
	audit   *audit.Log // nil without --audit-log
	watcher *watcher
}

// loadSecurity reads the certificates and keys, and opens the audit log.
func (p *gatewayProcess) loadSecurity(context.Context) (err error) {
	if p.certs, err = loadCertificates(p.cfg); err != nil {
		return err
	}
	if p.keys, err = loadKeys(p.cfg); err != nil {
		return err
	}
	if p.cfg.AuditLog != "" {
		if p.audit, err = audit.Open(audit.Options{Path: p.cfg.AuditLog, Registerer: p.reg}); err != nil {
			return &config.Error{Key: "audit-log", Value: p.cfg.AuditLog, Err: err}
		}
	}
	return nil
}

// checkAuditLog returns why the audit log could not be opened, without creating it.
func checkAuditLog(path string) error {
	if path == "" || path == audit.Stdout {
		return nil
	}
	const write = 2
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = writable(filepath.Dir(path))
	case err == nil && info.IsDir():
		err = syscall.EISDIR
	case err == nil:
		err = syscall.Access(path, write)
	}
	if err != nil {
		return &config.Error{Key: "audit-log", Value: path, Err: err}
	}
	return nil
}

// watchFiles applies changes of those files until stopSecurity. The gateway must be assembled.
func (p *gatewayProcess) watchFiles(context.Context) error {
	p.watcher = newWatcher(p.log, p.audit, p.reg)
	p.watcher.watchCertificates(p.certs)
	p.watcher.running.Go(func() {
		select {
		case err := <-p.conn.LoginRejected():
			p.failed <- err
		case <-p.conn.DataLost():
			p.failed <- ydb.ErrDataLost
		case <-p.watcher.stop:
		}
	})
	p.keys.attach(p.server, p.log, p.audit)
	if p.keys.path != "" {
		p.watcher.watch("auth-keys-file", "ReloadKeys", "the previous keys stay in use", p.keys.reloadFile)
	}
	if p.audit == nil {
		return nil
	}
	p.audit.Record(audit.Event{Action: "Start", Outcome: audit.Success})
	p.watcher.watch("audit-log", "", "requests are served; audit records are buffered, then dropped", p.audit.Err)
	// The log has its own subscription, because it must be reopened even if the settings are invalid.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	p.watcher.running.Go(func() {
		defer signal.Stop(hangups)
		for {
			select {
			case <-hangups:
				p.audit.Reopen()
			case <-p.watcher.stop:
				return
			}
		}
	})
	return nil
}

// stopSecurity must be called after the last request has ended.
func (p *gatewayProcess) stopSecurity() {
	if p.watcher != nil {
		p.watcher.close()
		p.audit.Record(audit.Event{Action: "Stop", Outcome: audit.Success})
	}
	if err := p.audit.Close(); err != nil {
		p.log.Error("audit log was not closed cleanly", slog.String("path", p.cfg.AuditLog), slog.Any("error", err))
	}
}
