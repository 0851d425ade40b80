package main

import (
	"log/slog"
	"net"
	"net/netip"

	"sqsgate/config"
)

// warnOfOpenPorts logs the non-loopback listeners that require no authentication.
func (p *gatewayProcess) warnOfOpenPorts() {
	var open []string
	if p.cfg.Auth.Mode != config.AuthSigV4 && p.cfg.SQSTLS.ClientCA == "" && !onLoopback(p.sqs) {
		open = append(open, "listen")
	}
	if p.topic != nil && p.cfg.Topics.User == "" && !onLoopback(p.topic) {
		open = append(open, "topic-listen")
	}
	if p.cfg.AdminToken == "" && p.cfg.AdminTLS.ClientCA == "" && !onLoopback(p.admin) {
		open = append(open, "admin-listen")
	}
	if len(open) > 0 {
		p.log.Warn("authentication is disabled on non-loopback listeners", slog.Any("ports", open))
	}
}

func onLoopback(lis net.Listener) bool {
	tcp, ok := lis.Addr().(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

// loopbacks returns the loopback networks.
func loopbacks() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
}
