package main

import (
	"context"

	"sqsgate/gateway/admin"
)

// disk returns the source of the embedded server's disk use, or nil with YDB.
func (p *gatewayProcess) disk() func() admin.Disk {
	if p.store == nil {
		return nil
	}
	return func() admin.Disk { return admin.Disk(p.store.Disk()) }
}

// diskFull reports whether the embedded server rejects messages. It is false with YDB.
func (p *gatewayProcess) diskFull() bool { return p.store != nil && p.store.Disk().Full }

// checkpoints returns the source of the embedded server's backups, or nil with YDB.
func (p *gatewayProcess) checkpoints() func(context.Context) (admin.Checkpoint, error) {
	if p.store == nil {
		return nil
	}
	return func(ctx context.Context) (admin.Checkpoint, error) { return p.store.Checkpoint(ctx) }
}
