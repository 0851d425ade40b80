package main

import (
	"log/slog"
	"net"
	"net/netip"

	"sqsgate/config"
)

const openPortsWarning = "authentication is disabled on non-loopback listeners"

// warnOfOpenPorts logs the non-loopback listeners that require no authentication.
func (p *gatewayProcess) warnOfOpenPorts() {
	logOpenPorts(p.log, openPorts(p.cfg, !onLoopback(p.sqs), p.topic != nil && !onLoopback(p.topic), !onLoopback(p.admin)))
}

// warnOfOpenTopicPort is like warnOfOpenPorts for sqsgate topicd, which has only one listener.
func warnOfOpenTopicPort(log *slog.Logger, cfg config.Config, lis net.Listener) {
	logOpenPorts(log, openPorts(cfg, false, !onLoopback(lis), false))
}

func logOpenPorts(log *slog.Logger, open []string) {
	if len(open) > 0 {
		log.Warn(openPortsWarning, slog.Any("ports", open))
	}
}

// configuredOpenPorts returns the flags that warnOfOpenPorts would log. It resolves no name but localhost.
func configuredOpenPorts(cfg config.Config) []string {
	exposed := func(address string) bool {
		host, _, _ := net.SplitHostPort(address) // The settings are valid.
		return host != "localhost" && !net.ParseIP(host).IsLoopback()
	}
	return openPorts(cfg, exposed(cfg.Listen), cfg.Embedded() && exposed(cfg.TopicAddress()), exposed(cfg.AdminListen))
}

// openPorts returns the flags of the exposed ports that require no authentication.
func openPorts(cfg config.Config, sqsExposed, topicExposed, adminExposed bool) (open []string) {
	if sqsExposed && !cfg.RequiresCredentials() {
		open = append(open, "listen")
	}
	if topicExposed && cfg.Topics.User == "" && !cfg.TopicAPILocked() {
		open = append(open, "topic-listen")
	}
	if adminExposed && cfg.AdminToken == "" && cfg.AdminTLS.ClientCA == "" && !cfg.AdminLocked() {
		open = append(open, "admin-listen")
	}
	return open
}

func onLoopback(lis net.Listener) bool {
	tcp, ok := lis.Addr().(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

// loopbacks returns the loopback networks.
func loopbacks() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
}
