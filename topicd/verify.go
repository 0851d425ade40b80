package topicd

import (
	"context"
	"log/slog"

	"sqsgate/topicd/store"
)

// StoreReport summarizes the contents of a data directory.
type StoreReport = store.Report

// VerifyStore reads and checks everything in the data directory of a stopped server. It writes
// nothing, so the directory may be read-only. Errors are those of New.
func VerifyStore(ctx context.Context, dir string, log *slog.Logger) (StoreReport, error) {
	return store.Verify(ctx, store.Options{Dir: dir, Logger: log, Check: store.CheckFunc(checkScheme)})
}

// checkScheme loads the scheme of a store into a scratch server. A scheme that cannot be loaded is
// thereby rejected while the store is still read-only.
func checkScheme(st *store.Store) error {
	scratch := &Server{store: st, tree: newTree("/")}
	return scratch.load()
}
