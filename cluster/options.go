package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"path"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/members"
)

// Options of a Cluster.
type Options struct {
	Topics Ydb_Topic_V1.TopicServiceClient
	Scheme Ydb_Scheme_V1.SchemeServiceClient
	// Database is the absolute path of the database, StateRoot the directory of the log
	// below it.
	Database, StateRoot string
	// Name of this gateway, unlike that of any other: it decides which queues it gets.
	// A gateway that joins with the name of another takes its place.
	Name string
	// Peer is the address at which other gateways reach this one.
	Peer string
	// Protocols that this gateway speaks.
	Protocols members.Protocols
	// After delays the join until it is closed; nil means no delay.
	After <-chan struct{}
	// Logger; nil discards.
	Logger *slog.Logger
	// Registerer of the metrics; nil keeps them unregistered.
	Registerer prometheus.Registerer
}

func (o *Options) validate() error {
	switch {
	case o.Topics == nil || o.Scheme == nil || o.Database == "" || o.StateRoot == "":
		return errors.New("cluster: no connection, database or state root given")
	case o.Name == "" || len(o.Name) > members.MaxName:
		return fmt.Errorf("cluster: the name of the gateway has %d bytes, 1 to %d are allowed", len(o.Name), members.MaxName)
	case o.Peer == "" || len(o.Peer) > members.MaxPeer:
		return fmt.Errorf("cluster: the address for other gateways has %d bytes, 1 to %d are allowed", len(o.Peer), members.MaxPeer)
	case o.Protocols.Min > o.Protocols.Max:
		return errors.New("cluster: no protocol given")
	}
	return nil
}

// logPath is the path of the log of gateways.
func logPath(database, stateRoot string) string { return path.Join(database, stateRoot, "gateways") }
