package main

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestJSONLogOfAStart(t *testing.T) {
	const token = "0123456789abcdef"
	cfg := served(t, "--log-format", "json", "--data-dir", "/srv/data", "--admin-token", token)
	var out bytes.Buffer
	log := newLogger(cfg.Process, logLevel(cfg.Process), &out)
	logStart(log, cfg)
	log.Info("stopping", slog.Duration("at_most", 11*time.Second))
	for _, want := range []string{`"version":"`, `"data_dir":"/srv/data","auth_mode":"none","admin_token":true}`, `"at_most":"11s"`} {
		if !strings.Contains(out.String(), want) || strings.Contains(out.String(), token) {
			t.Errorf("want %s and no token in:\n%s", want, &out)
		}
	}
}
