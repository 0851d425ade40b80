package main

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"strconv"
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"sqsgate/config"
	"sqsgate/gateway/catalog"
)

// catalogLimits converts the limits to the catalog's convention, in which 0 is the default and a
// negative number is unlimited.
func catalogLimits(l config.Limits) catalog.Limits {
	limit := func(n int) int {
		if n == 0 {
			return -1
		}
		return n
	}
	return catalog.Limits{
		Queues:             limit(l.Queues),
		PartitionsPerQueue: limit(l.PartitionsPerQueue),
		Partitions:         limit(l.Partitions),
		NameDepth:          limit(l.NameDepth),
	}
}

// receivedBytes returns the memory limit for received messages that are not yet encoded: half the
// limit for responses.
func receivedBytes(l config.Limits) int64 { return int64(l.ResponseBytes) / 2 }

const (
	// maxDeduplicationBytes is the default of limits.deduplication_bytes where memory allows it. It
	// covers 100 partitions at 1,000 messages/s each.
	maxDeduplicationBytes = 2 << 30
	// baseMemory is about what a busy process needs without deduplication IDs.
	baseMemory = 256 << 20
)

// deduplicationBytes returns the memory budget for deduplication IDs, given the memory that the
// process may use.
func deduplicationBytes(l config.Limits, memory int64) int64 {
	return cmp.Or(int64(l.DeduplicationBytes), min(max((memory-baseMemory)/2, config.MinDeduplicationBytes), maxDeduplicationBytes))
}

// The default of body_cache_bytes lies between these. The larger has 16 MiB, the largest read, for each of 128 partitions.
const (
	minBodyCacheBytes = 128 << 20
	maxBodyCacheBytes = 2 << 30
)

// bodyCacheBytes returns the size of the body cache, given its setting and the memory that the process may use.
// It grows only under a read quota, because reading a body again is otherwise cheap.
func bodyCacheBytes(set config.Bytes, memory int64, readQuota bool) int64 {
	if !readQuota {
		return cmp.Or(int64(set), minBodyCacheBytes)
	}
	return cmp.Or(int64(set), min(max(memory/8, minBodyCacheBytes), maxBodyCacheBytes))
}

// hasReadQuota reports whether the topic server may limit reads. Any cluster may.
func hasReadQuota(cfg config.Config) bool { return !cfg.Embedded() || cfg.Topics.Profile != "" }

// availableMemory returns the lowest of the container's memory limit, the machine's memory, GOMEMLIMIT and the setting.
func availableMemory(set config.Bytes) int64 {
	lowest := uint64(math.MaxInt64)
	if os.Getenv("GOMEMLIMIT") != "" { // Otherwise the runtime's limit comes from tuning.ReserveHeap.
		lowest = uint64(debug.SetMemoryLimit(-1))
	}
	if set > 0 {
		lowest = min(lowest, uint64(set))
	}

	for _, source := range []memlimit.Provider{memlimit.FromCgroup, memlimit.FromSystem} {
		if limit, err := source(); err == nil { // An error means that the source sets no limit.
			lowest = min(lowest, limit)
		}
	}
	return int64(lowest)
}

const (
	// maxConnections and maxTopicConnections are the defaults of limits.connections and
	// topicd.limits.connections, where open files allow it.
	maxConnections, maxTopicConnections = 10_000, 1000
	// reservedFiles is the number of open files that clients cannot use. It covers the store's
	// minimum, the admin port and the database connection.
	reservedFiles = 160
	// processFiles is the part of reservedFiles for everything but the store and the admin port.
	processFiles = 32
	// maxStoreFiles bounds the open files of the store.
	maxStoreFiles = 512
	// adminConnections bounds the connections of the admin port.
	adminConnections = 64
	// fewFiles is the open file limit below which a warning is logged: a sizable store needs more.
	fewFiles = 1024
)

// fileShares divides the open file limit among the components of the process.
type fileShares struct {
	sqs, sqsPerAddress     int // connections
	topic, topicPerAddress int
	store                  int // files
}

// shareFiles computes the connection limits of the served ports. By default the SQS port gets at
// most half of the open file limit, and the Topic API an eighth. Some files always remain for the
// store, which could not write without them.
func shareFiles(cfg config.Config, files int, sqs, topic bool) (fileShares, error) {
	s := fileShares{
		sqs: cfg.Limits.Connections, sqsPerAddress: cfg.Limits.ConnectionsPerAddress,
		topic: cfg.Topics.Limits.Connections, topicPerAddress: cfg.Topics.Limits.ConnectionsPerAddress,
	}
	sqsSet, topicSet := s.sqs > 0, s.topic > 0
	if !sqsSet {
		s.sqs = min(maxConnections, files/2)
	}
	if !topicSet {
		s.topic = min(maxTopicConnections, files/8)
	}
	if !sqs {
		s.sqs = 0
	}
	if !topic {
		s.topic = 0
	}
	// An explicit limit takes precedence, and a default limit shrinks to fit.
	switch over := s.sqs + s.topic + reservedFiles - files; {
	case over <= 0:
	case sqs && !sqsSet:
		s.sqs -= over
	case topic && !topicSet:
		s.topic -= over
	default:
		return s, tooManyConnections(cfg, files, sqs)
	}
	noneForSQS := sqs && s.sqs < 1
	noneForTopics := topic && s.topic < 1
	if noneForSQS || noneForTopics {
		return s, tooManyConnections(cfg, files, sqs)
	}
	s.sqsPerAddress = cmp.Or(s.sqsPerAddress, max(1, s.sqs/2))
	s.topicPerAddress = cmp.Or(s.topicPerAddress, max(1, s.topic/2))
	s.store = min(maxStoreFiles, files-s.sqs-s.topic-adminConnections-processFiles)
	return s, nil
}

func tooManyConnections(cfg config.Config, files int, sqs bool) error {
	key, n := "topicd-limits-connections", cfg.Topics.Limits.Connections
	if sqs && (cfg.Limits.Connections > 0 || n == 0) {
		key, n = "limits-connections", cfg.Limits.Connections
	}
	return &config.Error{
		Key: key, Value: strconv.Itoa(n),
		Err: fmt.Errorf("too many connections for the open file limit of %d (ulimit -n), of which %d are reserved", files, reservedFiles),
	}
}

// openFiles returns the open file limit. The Go runtime has raised the soft limit to the hard one.
func openFiles(log *slog.Logger) (int, error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0, fmt.Errorf("reading the open file limit: %w", err)
	}
	if limit.Cur < fewFiles {
		log.Warn("open file limit is low", slog.Uint64("limit", limit.Cur), slog.Int("advised", fewFiles))
	}
	return int(min(limit.Cur, 1<<30)), nil
}
