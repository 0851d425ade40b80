package main

import (
	"context"
	"net"

	"sqsgate/config"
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
