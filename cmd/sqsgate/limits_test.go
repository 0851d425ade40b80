package main

import (
	"math"
	"runtime/debug"
	"testing"

	"sqsgate/cmd/sqsgate/internal/tuning"
	"sqsgate/config"
	"sqsgate/gateway/catalog"
)

// Unlimited is 0 in the settings and -1 in the catalog, where 0 is the default.
func TestCatalogLimits(t *testing.T) {
	got := catalogLimits(config.Limits{Queues: 7, PartitionsPerQueue: 8, Partitions: 0, NameDepth: 9})
	if want := (catalog.Limits{Queues: 7, PartitionsPerQueue: 8, Partitions: -1, NameDepth: 9}); got != want {
		t.Errorf("limits %+v, want %+v", got, want)
	}
}

func TestShareFiles(t *testing.T) {
	for _, tt := range []struct {
		name       string
		sqs, topic config.Limits // topic uses only the connection limits
		without    string        // port that is not served
		files      int
		want       fileShares // zero if rejected
	}{
		{name: "many", files: 1 << 20, want: fileShares{10_000, 5000, 1000, 500, 512}},
		{name: "enough", files: 20_000, want: fileShares{10_000, 5000, 1000, 500, 512}},
		{name: "usual", files: 1024, want: fileShares{512, 256, 128, 64, 288}},
		{name: "few", files: 256, want: fileShares{64, 32, 32, 16, 64}},
		{name: "none left", files: 180},
		{name: "cluster", without: "topic", files: 256, want: fileShares{96, 48, 0, 1, 64}},
		{name: "server alone", without: "sqs", files: 256, want: fileShares{0, 1, 32, 16, 128}},
		{name: "set", sqs: config.Limits{Connections: 700, ConnectionsPerAddress: 900}, files: 1024, want: fileShares{700, 900, 128, 64, 100}},
		{name: "set high", sqs: config.Limits{Connections: 800}, files: 1024, want: fileShares{800, 400, 64, 32, 64}},
		{name: "set too high", sqs: config.Limits{Connections: 1000}, files: 1024},
		{name: "one", sqs: config.Limits{Connections: 1}, files: 1024, want: fileShares{1, 1, 128, 64, 512}},
		{name: "topic set", topic: config.Limits{Connections: 600, ConnectionsPerAddress: 7}, files: 1024, want: fileShares{264, 132, 600, 7, 64}},
		{name: "topic set too high", topic: config.Limits{Connections: 900}, files: 1024},
		{name: "both too high", sqs: config.Limits{Connections: 600}, topic: config.Limits{Connections: 600}, files: 1024},
	} {
		cfg := config.Config{Gateway: config.Gateway{Limits: tt.sqs}}
		cfg.Topics.Limits.Connections, cfg.Topics.Limits.ConnectionsPerAddress = tt.topic.Connections, tt.topic.ConnectionsPerAddress
		got, err := shareFiles(cfg, tt.files, tt.without != "sqs", tt.without != "topic")
		if (err != nil) != (tt.want == fileShares{}) || err == nil && got != tt.want {
			t.Errorf("%s: %+v, %v; want %+v", tt.name, got, err, tt.want)
		}
		if err == nil && got.sqs+got.topic+got.store+adminConnections+processFiles > tt.files {
			t.Errorf("%s: %+v are more than %d files", tt.name, got, tt.files)
		}
	}
}

func TestDeduplicationBudgetFollowsTheMemory(t *testing.T) {
	for _, c := range []struct{ set, memory, want int64 }{
		{0, 64 << 30, 2 << 30},
		{0, 1 << 30, 384 << 20},
		{0, 128 << 20, 16 << 20},
		{8 << 30, 1 << 30, 8 << 30},
	} {
		if got := deduplicationBytes(config.Limits{DeduplicationBytes: config.Bytes(c.set)}, c.memory); got != c.want {
			t.Errorf("set to %d with %d bytes of memory: %d, want %d", c.set, c.memory, got, c.want)
		}
	}
}

func TestBodyCacheFollowsTheMemory(t *testing.T) {
	for _, c := range []struct{ set, memory, want int64 }{
		{0, 64 << 30, 2 << 30},
		{0, 4 << 30, 512 << 20},
		{0, 256 << 20, 128 << 20},
		{8 << 20, 4 << 30, 8 << 20},
	} {
		if got := bodyCacheBytes(config.Bytes(c.set), c.memory, true); got != c.want {
			t.Errorf("set to %d with %d bytes of memory: %d, want %d", c.set, c.memory, got, c.want)
		}
	}
}

func TestBodyCacheGrowsOnlyUnderAReadQuota(t *testing.T) {
	for set, want := range map[config.Bytes]int64{0: 128 << 20, 1 << 30: 1 << 30} {
		if got := bodyCacheBytes(set, 64<<30, false); got != want {
			t.Errorf("set to %d: %d, want %d", set, got, want)
		}
	}
}

func TestSettingOnlyLowersTheAvailableMemory(t *testing.T) {
	found := availableMemory(0)
	for set, want := range map[int64]int64{found / 2: found / 2, found + 1: found} {
		if got := availableMemory(config.Bytes(set)); got != want {
			t.Errorf("set to %d: %d, want %d", set, got, want)
		}
	}
}

// The caches are sized by the available memory, so the limit must not lower it.
func TestMemoryLimitFollowsTheAvailableMemory(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	available := availableMemory(0)

	free := tuning.ReserveHeap(available)
	if limit := debug.SetMemoryLimit(-1); limit >= available || limit < available/2 {
		t.Errorf("the limit is %d of %d bytes", limit, available)
	}
	if got := availableMemory(0); got != available {
		t.Errorf("%d bytes are available under the limit, want %d", got, available)
	}

	free()
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
		t.Errorf("the limit is %d after the end", limit)
	}
}

func TestInMemoryBytes(t *testing.T) {
	for memory, want := range map[int64]int64{64 << 20: 64 << 20, 256 << 20: 64 << 20, 512 << 20: 192 << 20, 2 << 30: 960 << 20, math.MaxInt64: 1 << 30} {
		if got := inMemoryBytes(0, memory); got != want {
			t.Errorf("with %d bytes of memory, the store has %d, want %d", memory, got, want)
		}
		if got := inMemoryBytes(3<<30, memory); got != 3<<30 {
			t.Errorf("with %d bytes of memory, the store has %d, want the setting", memory, got)
		}
	}
}
