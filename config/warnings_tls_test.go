package config

import (
	"slices"
	"testing"
)

func TestWarningOfACertificateForTheWrongPort(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Config)
		warns  bool
	}{
		"all interfaces":   {func(*Config) {}, true},
		"plain public URL": {func(c *Config) { c.PublicURL = "http://sqs.example" }, true},
		"https public URL": {func(c *Config) { c.PublicURL = "https://sqs.example" }, false},
		"trusted proxy":    {func(c *Config) { c.TrustedProxies = List{"192.0.2.1"} }, false},
		"loopback":         {func(c *Config) { c.Listen = "localhost:9324" }, false},
		"TLS on both":      {func(c *Config) { c.SQSTLS.Cert = "sqs.crt" }, false},
		"TLS on neither":   {func(c *Config) { c.TLSCert = "" }, false},
		"topicd":           {func(c *Config) { *c = Config{Process: c.Process, Topicd: c.Topicd} }, false},
	} {
		c := defaults(t)
		c.Listen = ":9324"
		c.TLSCert = "topic.crt"
		tt.change(&c)

		warnings := c.Warnings()
		if slices.ContainsFunc(warnings, func(w Warning) bool { return w.Key == "tls-cert" }) != tt.warns {
			t.Errorf("%s: got %v", name, warnings)
		}
	}
}
