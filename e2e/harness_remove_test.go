//go:build e2e

package e2e

import (
	"context"
	"path"

	"github.com/ydb-platform/ydb-go-sdk/v3"
)

// removePath removes a path of the database with everything below it, if it exists. The SDK's
// sugar.RemoveRecursive cannot remove coordination nodes.
func removePath(ctx context.Context, db *ydb.Driver, name string) error {
	if !path.IsAbs(name) {
		name = path.Join(db.Name(), name)
	}
	entry, err := db.Scheme().DescribePath(ctx, name)
	switch {
	case ydb.IsOperationErrorSchemeError(err):
		return nil
	case err != nil:
		return err
	case entry.IsCoordinationNode():
		return db.Coordination().DropNode(ctx, name)
	case !entry.IsDirectory():
		return db.Topic().Drop(ctx, name)
	}
	list, err := db.Scheme().ListDirectory(ctx, name)
	if err != nil {
		return err
	}
	for _, child := range list.Children {
		if err := removePath(ctx, db, path.Join(name, child.Name)); err != nil {
			return err
		}
	}
	return db.Scheme().RemoveDirectory(ctx, name)
}
