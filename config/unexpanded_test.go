package config

import (
	"io/fs"
	"strings"
	"testing"
)

func TestUnexpandedValues(t *testing.T) {
	for value, want := range map[string]string{
		"~":                "begins with ~",
		"~ann/data":        "begins with ~",
		"$HOME/data":       `"$HOME"`,
		"/data/${POD:-a}":  `"${POD:-a}"`,
		"gw-$(hostname)":   `"$(hostname)"`,
		`%APPDATA%\queues`: `"%APPDATA%"`,
		"./~":              "",
		"data~":            "",
		"/a%D0%B1":         "",
		"cost$":            "",
	} {
		if got := unexpanded(value); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	}
}

func TestUnexpandedSettingsAreNamed(t *testing.T) {
	var c Config
	c.DataDir = "~/data"
	c.Peer.Name = "$HOSTNAME"
	c.Metrics.Queues = "a$b"
	c.AdminToken = "a$HUSH"
	if got := c.unexpandedSettings(); len(got) != 2 || got[0].Key != "data-dir" || got[1].Key != "peer-name" {
		t.Errorf("got %v", got)
	}

	if got := (Keys{{AccessKeyID: "${ID}"}}).Warnings(); len(got) != 1 || !strings.Contains(got[0], "access_key_id") {
		t.Errorf("got %q", got)
	}

	missing := &Error{Key: "admin-token-file", Value: "~/token", Err: fs.ErrNotExist}
	if !strings.Contains(missing.Error(), "the path begins with ~") {
		t.Errorf("got %v", missing)
	}
}
