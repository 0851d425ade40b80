package scheme

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
)

// Listed reports whether a topic exists at this path. It uses directory listings, which include entries that the
// gateway has no permission to describe. A directory that cannot be listed is looked up in its parent in the same
// way. A changefeed is looked up in the description of its table.
func (c *Client) Listed(ctx context.Context, p string) (bool, error) {
	return c.ListedAs(ctx, p, IsTopic)
}

// IsTopic reports whether the entry is a topic.
func IsTopic(e *Ydb_Scheme.Entry) bool {
	return e.GetType() == Ydb_Scheme.Entry_TOPIC || e.GetType() == Ydb_Scheme.Entry_PERS_QUEUE_GROUP
}

// IsDirectory reports whether the entry is a directory.
func IsDirectory(e *Ydb_Scheme.Entry) bool { return e.GetType() == Ydb_Scheme.Entry_DIRECTORY }

func isTable(e *Ydb_Scheme.Entry) bool { return e.GetType() == Ydb_Scheme.Entry_TABLE }

func mayHoldTopics(e *Ydb_Scheme.Entry) bool { return IsDirectory(e) || isTable(e) }

// ListedAs is like Listed, but looks for a directory entry that the function kind accepts.
func (c *Client) ListedAs(ctx context.Context, p string, kind func(*Ydb_Scheme.Entry) bool) (bool, error) {
	dir := path.Dir(p)
	result, err := c.listDirectory(ctx, dir)
	if err != nil {
		return false, err
	}
	if isTable(result.GetSelf()) {
		return c.mayHaveChangefeed(ctx, p)
	}
	if result != nil {
		return slices.ContainsFunc(result.GetChildren(), func(child *Ydb_Scheme.Entry) bool {
			return child.GetName() == path.Base(p) && kind(child)
		}), nil
	}
	if dir == c.database || !Within(dir, c.database) {
		return false, Unavailable(fmt.Errorf("directory %s cannot be listed", dir))
	}
	return c.ListedAs(ctx, dir, mayHoldTopics)
}

// Within reports whether p is dir or a path under it.
func Within(p, dir string) bool {
	rest, ok := strings.CutPrefix(p, dir)
	return ok && (rest == "" || rest[0] == '/')
}

// IsHidden reports whether an entry of a directory belongs to YDB itself.
func IsHidden(name string) bool { return strings.HasPrefix(name, ".") }
