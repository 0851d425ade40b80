package main

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUsageErrorsNameTheirRemedy(t *testing.T) {
	for line, end := range map[string]string{
		"serve -c x.yaml":                "unknown flag -c: pass a configuration file with --config",
		"serve sqsgate.yaml":             "unexpected argument sqsgate.yaml: pass a configuration file with --config",
		"serve --port 9000":              "unknown flag --port: set the address with --listen HOST:PORT",
		"topicd --port=9000":             "with --topic-listen HOST:PORT",
		"serve --admin-port 9000":        "with --admin-listen HOST:PORT",
		"serve --topicd-password-file x": "put it in the variable SQSGATE_TOPICD_PASSWORD",

		// No remedy applies to these.
		"serve --lissten :1":     `did you mean "--listen"?`,
		"serve --region-file x":  "unknown flag --region-file",
		"queues --admin-port 90": "unknown flag --admin-port",
		"version x.yaml":         "unexpected argument x.yaml",
	} {
		status, output := command(t, strings.Fields(line)...)
		if status != exitUsage || !strings.HasSuffix(output, end+"\n") {
			t.Errorf("%s: status %d, and %q does not end with %q", line, status, output, end)
		}
	}
}

func TestMistakesInTheFileNameTheirRemedy(t *testing.T) {
	queueWith := func(attribute string) string { return "queues: [{name: q, attributes: {" + attribute + "}}]" }
	for settings, want := range map[string]string{
		"admin: {token_file: x}":                `did you mean the single key "admin_token_file"?`,
		"admin: {tls: {cert: x}}":               `did you mean the single key "admin_tls"?`,
		"admin: {other: x}":                     "unknown key \"admin\"\n",
		queueWith("VisibilityTimeout: 30s"):     "must be a whole number of seconds, without a unit",
		queueWith("MaximumMessageSize: 256KiB"): "must be a whole number of bytes, without a unit",
		queueWith("VisibilityTimeout: 99999"):   "sqsgate.yaml line 1)\n",
	} {
		status, output := checkFile(t, settings, "--offline")
		if status != exitUsage || !strings.Contains(output, want) {
			t.Errorf("%s: status %d, and %q lacks %q", settings, status, output, want)
		}
	}
}

func TestUntrustedAdminPortNamesTheFlag(t *testing.T) {
	web := httptest.NewUnstartedServer(http.NotFoundHandler())
	web.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	web.StartTLS()
	defer web.Close()

	status, output := command(t, "queues", "--admin", web.URL)
	if status != exitError || !strings.Contains(output, "certificate file in --ca-file") {
		t.Errorf("status %d: %s", status, output)
	}
}
