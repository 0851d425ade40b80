package cluster

import (
	"context"
	"fmt"
	"path"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/ydb"
	"sqsgate/members"
)

// This file is needed while gateways of release 0.2 may be running.
//
// They keep their membership in a topic, the heartbeat log, and do not see the coordination node.
// A gateway does not register while they run, because both would own every queue.

const (
	// recentHeartbeats is how much of the end of the heartbeat log is read.
	recentHeartbeats = time.Minute
	// heartbeatSilence is how long the log must not grow before its members count as crashed.
	// Each of them writes five heartbeats a second.
	heartbeatSilence = 5 * time.Second
	logCredit        = 1 << 20
)

// Upgraded returns a channel that is closed once no gateway of an earlier version is running. It does
// not wait for [Options.After]. Until then the process must not create or adopt queues, because
// earlier versions would serve them from another journal.
func (c *Cluster) Upgraded() <-chan struct{} { return c.upgraded }

// heartbeatLog follows the growth of the heartbeat log over several checks.
type heartbeatLog struct {
	end   int64
	grown time.Time
}

// check returns an error while gateways of an earlier version are running.
func (l *heartbeatLog) check(ctx context.Context, o *Options) error {
	view, err := readHeartbeats(ctx, o.Topics, o.Database, o.StateRoot)
	if err != nil {
		return fmt.Errorf("checking for gateways of an earlier version: %w", err)
	}
	if view.Next() != l.end {
		l.end = view.Next()
		l.grown = time.Now()
	}
	var names []string
	for _, m := range view.Members() {
		names = append(names, m.Name)
	}
	if len(names) == 0 || time.Since(l.grown) >= heartbeatSilence {
		return nil
	}
	return fmt.Errorf("it waits until these gateways of an earlier version have stopped: %q", names)
}

// Beating lists the gateways of earlier versions that wrote to the heartbeat log within the last
// minute and have not left. It returns none if there is no such log. Gateways of this version
// write no heartbeats; [Cluster.Members] lists them.
func Beating(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, database, stateRoot string) ([]members.Member, error) {
	view, err := readHeartbeats(ctx, topics, database, stateRoot)
	if err != nil {
		return nil, err
	}
	return view.Members(), nil
}

func readHeartbeats(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, database, stateRoot string) (*members.View, error) {
	view := new(members.View)
	since := time.Now().Add(-recentHeartbeats)
	source := ydb.SourceOf(topics, path.Join(database, stateRoot, "gateways"), 0)
	reader, err := source(ctx, ydb.ReadRequest{Since: since, Credit: logCredit})
	if ydb.Missing(err) {
		return view, nil
	}
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	start, end := reader.Bounds()
	if start >= end {
		return view, nil
	}
	// The reader would wait for a new record if all are older than since.
	if last, ok, err := source.At(ctx, end-1); err != nil || !ok || last.WriteTime < since.UnixMilli() {
		return view, err
	}
	return view, reader.Upto(end, func(m *ydb.Message) bool {
		r, err := members.Decode(m.Data)
		if err != nil || m.WriteTime < since.UnixMilli() {
			r = members.Record{} // Apply skips it
		}
		view.Apply(m.Offset, r)
		return true
	})
}
