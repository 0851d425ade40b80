package main

import (
	"errors"
	"log/slog"
	"strings"

	"sqsgate/config"
	"sqsgate/internal/audit"
)

// reloadable reports whether a setting can change without a restart.
func reloadable(name string) bool {
	switch name {
	case "log-level", "auth-keys", "tls-cert", "tls-key":
		return true
	case "limits-header-bytes", "limits-delivery-bytes": // They are fixed at startup.
		return false
	}
	return strings.HasPrefix(name, "limits-")
}

// errStoreFiles protects the store's share of open files, which is fixed at startup.
var errStoreFiles = errors.New("this limit would reduce the embedded store's share of open files, which requires a restart")

// reload applies the reloadable settings of cfg.
func (p *gatewayProcess) reload(cfg config.Config) {
	before := p.cfg
	p.cfg.Adopt(cfg, reloadable)
	shares, err := shareFiles(p.cfg, p.files, true, p.cfg.Embedded())
	if err == nil && p.cfg.Embedded() && shares.store < p.storeFiles {
		err = &config.Error{Key: "limits-connections", Err: errStoreFiles}
	}
	if err == nil {
		err = p.keys.reloadSettings(p.cfg.Auth.Keys, func() error { return p.certs.reloadTopic(cfg) })
	}
	if err != nil {
		p.cfg = before
		p.log.Error("cannot reload the settings", slog.Any("error", err))
		p.audit.Record(audit.Event{Action: "ReloadSettings", Outcome: audit.Failure, Reason: err.Error()})
		return
	}
	p.clients.SetLimits(shares.sqs, shares.sqsPerAddress)
	p.catalog.SetLimits(catalogLimits(p.cfg.Limits))
	p.consumer.SetLimits(receivedBytes(p.cfg.Limits), int64(p.cfg.Limits.DelayedMessages))
	p.consumer.SetDeduplicationBytes(deduplicationBytes(p.cfg.Limits, availableMemory(p.cfg.AvailableMemory)))
	p.server.SetLimits(p.cfg.Limits.Requests, int64(p.cfg.Limits.RequestBytes), int64(p.cfg.Limits.ResponseBytes))
	p.audit.Record(audit.Event{Action: "ReloadSettings", Outcome: audit.Success, Detail: strings.Join(config.Changed(before, p.cfg), ",")})
	logReload(p.log, before, cfg)
}

// logReload logs which changed settings were applied and which need a restart.
func logReload(log *slog.Logger, before, after config.Config) {
	taken, left := []string{}, []string{}
	for _, name := range config.Changed(before, after) {
		// The connection reads the password file itself.
		passwordInFile := name == "ydb-password" && before.YDBPasswordFile != ""
		if reloadable(name) || passwordInFile {
			taken = append(taken, name)
		} else {
			left = append(left, name)
		}
	}
	log.Info("settings reloaded", slog.String("changed", strings.Join(taken, " ")))
	if len(left) > 0 {
		log.Warn("changed settings need a restart", slog.String("settings", strings.Join(left, " ")))
	}
}
