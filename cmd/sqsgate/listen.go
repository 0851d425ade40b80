package main

import (
	"context"
	"log/slog"
	"net"
	"net/netip"

	"sqsgate/config"
	"sqsgate/internal/repeats"
)

// listen opens the address of a flag. Every error is a *config.Error that names the flag and the
// address.
func listen(ctx context.Context, flag, address string) (net.Listener, error) {
	var lc net.ListenConfig
	lis, err := lc.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, &config.Error{Key: flag, Value: address, Err: err}
	}
	return lis, nil
}

// connectionLimitLogger returns the peer.Options.AtLimit of a port. It logs each of the two limits at most once in
// ten minutes, however many clients reach it. totalFlag sets the total limit, and is "" if that limit is fixed.
func connectionLimitLogger(log *slog.Logger, port, totalFlag string) func(netip.Addr, int, bool) {
	var totalLine, addressLine repeats.Line

	return func(client netip.Addr, limit int, perAddress bool) {
		line := &totalLine
		flag := totalFlag
		if perAddress {
			line = &addressLine
			flag += "-per-address"
		}
		if !line.Due() {
			return
		}

		var setting slog.Attr // Handlers omit an empty attribute.
		if totalFlag != "" {
			setting = slog.String("setting", flag)
		}
		log.Warn("connection limit reached; closing connections",
			slog.String("port", port), setting, slog.Int("limit", limit), slog.String("client", client.String()))
	}
}
