package main

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"sqsgate/config"
)

// at is a listener that only has an address.
type at struct {
	net.Listener
	ip string
}

func (a at) Addr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(a.ip), Port: 1} }

func TestOpenPortsAreNamed(t *testing.T) {
	for _, tt := range []struct {
		name string
		ip   string
		set  func(*config.Config)
		want string // "" = no warning
	}{
		{"loopback", "127.0.0.1", func(*config.Config) {}, ""},
		{"loopback of IPv6", "::1", func(*config.Config) {}, ""},
		{"everywhere", "::", func(*config.Config) {}, "ports=\"[listen topic-listen admin-listen]\""},
		{"signatures", "0.0.0.0", func(c *config.Config) { c.Auth.Mode = config.AuthSigV4 }, ""},
		{"client certificates", "0.0.0.0", func(c *config.Config) { c.SQSTLS.ClientCA = "ca" }, ""},
		{"signatures and anonymous clients", "10.0.0.1", func(c *config.Config) { c.Auth.Mode, c.Topics.Anonymous = config.AuthSigV4, true }, "ports=[topic-listen]"},
		{"a user and a token", "10.0.0.1", func(c *config.Config) { c.Topics.User, c.AdminToken = "u", "t" }, "ports=[listen]"},
		{"all of it", "10.0.0.1", func(c *config.Config) { c.Auth.Mode, c.Topics.User, c.AdminToken = config.AuthSigV4, "u", "t" }, ""},
	} {
		var log bytes.Buffer
		p := gatewayProcess{log: slog.New(slog.NewTextHandler(&log, nil)), sqs: at{ip: tt.ip}, topic: at{ip: tt.ip}, admin: at{ip: tt.ip}}
		tt.set(&p.cfg)
		p.warnOfOpenPorts()
		if got := log.String(); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: the log says %q, want %q", tt.name, got, tt.want)
		}

		// sqsgate topicd names only its own port.
		log.Reset()
		warnOfOpenTopicPort(p.log, p.cfg, p.topic)
		if got, want := log.String(), strings.Contains(tt.want, "topic-listen"); strings.Contains(got, "ports=[topic-listen]") != want || (got != "") != want {
			t.Errorf("%s: the topic server logs %q", tt.name, got)
		}

		// sqsgate check names the same ports without listening.
		p.cfg.Listen = p.sqs.Addr().String()
		p.cfg.AdminListen = p.cfg.Listen
		p.cfg.TopicListen = p.cfg.Listen
		open := configuredOpenPorts(p.cfg)
		if len(open) == 0 && tt.want != "" || len(open) > 0 && !strings.Contains(tt.want, fmt.Sprint(open)) {
			t.Errorf("%s: the check names %v, want %q", tt.name, open, tt.want)
		}
	}
}
