package main

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/internal/ydb"
)

const (
	// defaultPathLimit is YDB's default limit of paths in a database. The Topic and Scheme APIs do
	// not report the actual one.
	defaultPathLimit = 10_000
	// statePaths is what a deployment needs besides its queues: two directories, the catalog and
	// the coordination node, and some room to spare.
	statePaths = 6
	// pathsPerQueue counts the topic and the journal.
	pathsPerQueue = 2
	// countTimeout bounds the listing of the database.
	countTimeout = 15 * time.Second
)

// usage is what the check found out about the database's ceilings.
type usage struct {
	counted    bool
	paths      int
	incomplete bool // some directories could not be listed
	serverless bool // topics have a metering mode
}

// countPaths counts the entries that listings of the database show.
func countPaths(ctx context.Context, conn *ydb.Conn) usage {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	u := usage{counted: true}
	for dirs := []string{conn.Database()}; len(dirs) > 0; dirs = dirs[1:] {
		var listing Ydb_Scheme.ListDirectoryResult
		resp, err := conn.Scheme().ListDirectory(ctx, &Ydb_Scheme.ListDirectoryRequest{Path: dirs[0]})
		if ydb.Operation(resp.GetOperation(), err, &listing) != nil {
			u.incomplete = true
		}
		for _, child := range listing.GetChildren() {
			if strings.HasPrefix(child.GetName(), ".") {
				continue // YDB's own
			}
			u.paths++
			if child.GetType() == Ydb_Scheme.Entry_DIRECTORY {
				dirs = append(dirs, path.Join(dirs[0], child.GetName()))
			}
		}
	}
	return u
}

// print writes the ceilings as YAML comments.
func (u usage) print(out io.Writer) error {
	if !u.counted {
		return nil
	}
	atLeast := ""
	if u.incomplete {
		atLeast = "at least "
	}
	serverless := "Serverless: such a database has"
	if u.serverless {
		serverless = "Serverless: this database is serverless, so it has"
	}
	_, err := fmt.Fprintf(out, `#
# Paths: %s%d in use. YDB's default limit of %d leaves room for about %d more queues, at %d paths each.
#   Indexes and changefeeds take paths that are not counted here. An administrator may have changed the limit.
# %s by default 100 partitions (about 48 queues), 30 schema operations a minute
#   and 1000 a day (2 to create a queue, 2 or 3 to delete it), and 10 request units a second (about 40 KB/s of writes).
`, atLeast, u.paths, defaultPathLimit, max(0, defaultPathLimit-statePaths-u.paths)/pathsPerQueue, pathsPerQueue, serverless)
	return err
}
