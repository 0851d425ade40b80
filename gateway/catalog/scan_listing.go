package catalog

import (
	"context"
	"maps"
	"path"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
)

// listing is what one scan has found under the queue root.
type listing struct {
	// topics maps each topic's path to its ydb.TopicID, which is "" if the server does not report one.
	topics map[string]string
	// bare holds the directories without topics, and those that could not be listed.
	bare   map[string]scanBackoff
	failed []error
	// interrupted means that the queue root could not be listed, or that the time ran out.
	interrupted bool
}

// listRoot lists the queue root and everything below it. Directories without topics are listed with
// exponential backoff.
func (w *scanner) listRoot(ctx context.Context) *listing {
	found := &listing{topics: map[string]string{}, bare: map[string]scanBackoff{}}
	w.list(ctx, w.names.Root, found)
	if found.interrupted && w.bare != nil {
		maps.Copy(w.bare, found.bare) // the next scan skips these directories, and so gets further
	} else {
		w.bare = found.bare
	}
	return found
}

// list adds the topics under dir to the listing, and reports whether dir has any topics.
func (w *scanner) list(ctx context.Context, dir string, found *listing) (hasTopics bool) {
	before := w.bare[dir]
	if w.scans < before.until {
		found.bare[dir] = before
		return false
	}
	for _, child := range w.children(ctx, dir, found) {
		p := path.Join(dir, child.GetName())
		if scheme.IsHidden(child.GetName()) || scheme.Within(p, w.names.State) {
			continue
		}
		switch child.GetType() { //nolint:exhaustive // every other kind holds no topics
		case Ydb_Scheme.Entry_DIRECTORY:
			hasTopics = w.list(ctx, p, found) || hasTopics
		case Ydb_Scheme.Entry_TABLE:
			hasTopics = w.noteTable(p) || hasTopics
		case Ydb_Scheme.Entry_TOPIC, Ydb_Scheme.Entry_PERS_QUEUE_GROUP:
			found.topics[p] = ydb.TopicID(child)
			hasTopics = true
		}
	}
	if !hasTopics && !found.interrupted && dir != w.names.Root {
		found.bare[dir] = before.longer(w.scans)
	}
	return hasTopics
}

// children returns the entries of dir. A directory that cannot be listed is treated as empty, so that the
// scan continues. A permission error below the queue root is not a failure, because the directory may
// belong to another application.
func (w *scanner) children(ctx context.Context, dir string, found *listing) []*Ydb_Scheme.Entry {
	if found.interrupted {
		return nil
	}
	if err := w.pace.Wait(ctx); err != nil {
		found.interrupted = true
		found.failed = append(found.failed, unavailable(err))
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	children, err := w.server.List(limited, dir)
	if err == nil {
		return children
	}
	found.interrupted = dir == w.names.Root || ctx.Err() != nil
	if found.interrupted || !ydb.Denied(err) {
		found.failed = append(found.failed, err)
	}
	return nil
}
