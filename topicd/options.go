package topicd

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
)

// Options configures New. DataDir is needed unless FS is given.
type Options struct {
	DataDir  string // directory of the store; default "topicd" inside a given FS
	FS       vfs.FS // nil = the disk; tests use vfs.NewCrashableMem
	Database string // absolute path of the database; default "/local"

	// Advertise is the host:port that ListEndpoints names. Empty = the host the
	// caller asked for (:authority) and the port its call came in on.
	Advertise string

	CacheBytes    int64 // block cache of the store, bytes; default 64 MiB
	MemTableBytes int64 // memtable of the store, bytes; default 32 MiB
	TailBytes     int64 // recent messages kept decoded for live readers, all partitions together; default 32 MiB
	OpenFiles     int   // files that the store keeps open, at least 64; default 512
	MinFreeBytes  int64 // free disk space below which messages are refused; default 128 MiB
	ReserveBytes  int64 // free disk space below which all writes are; default half of MinFreeBytes

	// Private is a directory, an absolute path, that only callers of this process may use:
	// the gateway's own topics. "" = none.
	Private string
	// State is a directory, an absolute path, whose topics are what a gateway needs to hand
	// messages out and to delete them: they are written until only ReserveBytes are
	// free. "" = none.
	State string
	// Profile is the kind of cluster to imitate, its Quotas included. The default is ProfileNewest without Quotas.
	Profile Profile
	// EnforceQuota delays writes above the partition's write speed, as a cluster does.
	EnforceQuota bool
	// User and Password are the one user there is. Every call over the network
	// then needs a token from Login; a channel inside the process does not.
	// Empty = all callers are anonymous.
	User, Password string
	// TokenLifetime is how long a token from Login is valid, in whole seconds. Default 12 h.
	TokenLifetime time.Duration
	TLS           *tls.Config // of Serve; nil = plain text

	// StreamsPerConnection is how many calls a connection of Serve may have open; more
	// wait at the client. Default 10,000.
	StreamsPerConnection int
	// Sessions is how many streams all connections of Serve may have together; more are OVERLOADED.
	// Default 20,000.
	Sessions int
	// RequestBytes is the memory for requests of Serve's clients that are not whole yet and for writes in
	// front of the store, bytes; at most half of it of one connection. Beyond it they are not read,
	// and closed when that lasts. At least 256 MiB; default 512 MiB.
	RequestBytes int64

	// MaxPaths and MaxPartitions bound the topics and directories, and the partitions of all topics, split ones
	// included, that clients of Serve may make. Partitions split up to twice their bound. Default 100,000 each.
	MaxPaths, MaxPartitions int

	// BlobBytes is the size of a blob, bytes: old messages are removed, and read_from is
	// found, by whole blobs, of which the last one stays unless EmptyPartitions is set.
	// 1 = by messages; default 8 MiB, as on a cluster.
	BlobBytes int64
	// EmptyPartitions lets retention remove the last blob too, as YDB does with the feature flag
	// EnableTopicRetentionDeleteLastBlob. Offsets, sequence numbers and deduplication ids stay.
	EmptyPartitions bool

	RetentionEvery time.Duration // how often old messages are looked for; default 30 s

	Logger     *slog.Logger          // nil = discard
	Registerer prometheus.Registerer // nil = no metrics exported
	Control    *Control              // fault injection in tests; nil in production
}

func (o Options) withDefaults() Options {
	if o.DataDir == "" && o.FS != nil {
		o.DataDir = "topicd"
	}
	o.Database = cmp.Or(o.Database, "/local")
	o.Profile = cmp.Or(o.Profile, ProfileNewest)
	o.TailBytes = cmp.Or(o.TailBytes, 32<<20)
	o.BlobBytes = cmp.Or(o.BlobBytes, 8<<20)
	o.StreamsPerConnection = cmp.Or(o.StreamsPerConnection, 10_000)
	o.Sessions = cmp.Or(o.Sessions, 20_000)
	o.MaxPaths = cmp.Or(o.MaxPaths, 100_000)
	o.MaxPartitions = cmp.Or(o.MaxPartitions, 100_000)
	o.RequestBytes = cmp.Or(o.RequestBytes, 512<<20)
	o.RetentionEvery = cmp.Or(o.RetentionEvery, 30*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

func (o Options) validate() error {
	if o.DataDir == "" {
		return errors.New("topicd: the data directory is not set")
	}
	if !strings.HasPrefix(o.Database, "/") || strings.HasSuffix(o.Database, "/") || strings.Contains(o.Database, "//") {
		return fmt.Errorf("topicd: database %q must be an absolute path such as /local", o.Database)
	}
	if o.TailBytes < 0 {
		return fmt.Errorf("topicd: tail size %d is negative", o.TailBytes)
	}
	if o.BlobBytes < 0 {
		return fmt.Errorf("topicd: blob size %d is negative", o.BlobBytes)
	}
	if o.StreamsPerConnection < 1 || o.Sessions < 1 {
		return fmt.Errorf("topicd: %d streams per connection and %d in all: there must be some", o.StreamsPerConnection, o.Sessions)
	}
	if o.MaxPaths < 1 || o.MaxPartitions < 1 {
		return fmt.Errorf("topicd: %d paths and %d partitions: there must be some", o.MaxPaths, o.MaxPartitions)
	}
	if o.RequestBytes < 4*maxRecvBytes {
		return fmt.Errorf("topicd: %d bytes for requests are less than %d", o.RequestBytes, 4*maxRecvBytes)
	}
	if o.User == "" && o.Password != "" {
		return errors.New("topicd: a password without a user")
	}
	if o.RetentionEvery < 0 {
		return fmt.Errorf("topicd: retention interval %v is negative", o.RetentionEvery)
	}
	return nil
}
