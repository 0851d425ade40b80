package topicd

import (
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// The faults of descriptions, as Hit.Fault names them.
const (
	faultIncomplete = "IncompleteDescriptions"
	faultLookup     = "FailLookups"
	faultStale      = "StaleDescriptions"
)

// describeFault is a pending fault of descriptions. Control.mu guards left.
type describeFault struct {
	name      string
	scope     string
	partition int64 // of faultIncomplete
	left      int
}

// IncompleteDescriptions makes the next count descriptions of a topic look as if the partition were splitting.
// DescribeTopic omits the partition and its descendants. DescribeConsumer omits them too, except that the profiles of
// stable releases list the partition without statistics. DescribePartition has no statistics for any of them, and
// counts only if it names one. The path is a scope as for Stall, and undo cancels what is left of the fault.
// Source: ydb/core/tx/schemeshard/schemeshard_path_describer.cpp, DescribePersQueueGroup.
func (c *Control) IncompleteDescriptions(path string, partition int64, count int) (undo func()) {
	return c.addDescribeFault(&describeFault{name: faultIncomplete, scope: path, partition: partition, left: count})
}

// FailLookups fails the next count calls of DescribeTopic, DescribeConsumer and DescribePartition for a path, whether
// or not it exists, as a node does that cannot reach the scheme board. The status is GENERIC_ERROR without a text
// under the profiles of stable releases, and INTERNAL_ERROR otherwise. The path is a scope as for Stall, and undo
// cancels what is left of the fault.
// Source: ydb/services/lib/actors/pq_schema_actor.h and ydb/core/persqueue/public/schema/describe_operation.cpp, Handle.
func (c *Control) FailLookups(path string, count int) (undo func()) {
	return c.addDescribeFault(&describeFault{name: faultLookup, scope: path, left: count})
}

// StaleDescriptions makes the next count calls of DescribeTopic show a topic as it was before its last alter or
// split, with current statistics. Calls for a topic that has had neither do not count. Stable releases synchronize
// their scheme cache for every description, so the fault has an effect only under ProfileMain and ProfileStrict, and
// without a profile. The path is a scope as for Stall, and undo cancels what is left of the fault.
// Source: ydb/services/persqueue_v1/actors/schema/topic/describe_topic.cpp.
func (c *Control) StaleDescriptions(path string, count int) (undo func()) {
	return c.addDescribeFault(&describeFault{name: faultStale, scope: path, left: count})
}

// WriteInTransactions makes all further writes to the present partitions of a topic count as those of transactions. Under a
// profile, they leave last_write_time as it is. From 25.3.1.6, only a compaction then advances it, and that needs 300 blobs
// or 8 MiB. Source: ydb/core/persqueue/pqtablet/partition/partition.cpp, CommitWriteOperations.
func (c *Control) WriteInTransactions(path string) error {
	_, t, err := c.topic(path)
	if err != nil {
		return err
	}
	for _, p := range t.partitions() {
		p.mu.Lock()
		p.beforeTransactionsMs = p.lastWriteMs()
		p.mu.Unlock()
	}
	return nil
}

func (c *Control) addDescribeFault(f *describeFault) (undo func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.describeFaults = append(c.describeFaults, f)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		f.left = 0
	}
}

// takeDescribeFault counts a call against the first pending fault with the name that covers the path, and returns
// that fault or nil. If applies is not nil, it must accept the fault's partition too.
func (c *Control) takeDescribeFault(name, method, path string, applies func(partition int64) bool) *describeFault {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.describeFaults = slices.DeleteFunc(c.describeFaults, func(f *describeFault) bool { return f.left <= 0 })
	for _, f := range c.describeFaults {
		if f.name != name || !c.covers(f.scope, path) {
			continue
		}
		if applies == nil || applies(f.partition) {
			f.left--
			c.hit(name, method, path)
			return f
		}
	}
	return nil
}

// failLookup returns the error of FailLookups for a call, or nil.
func (s *Server) failLookup(method, path string) error {
	if s.opts.Control.takeDescribeFault(faultLookup, method, path, nil) == nil {
		return nil
	}
	if s.rules.stableDescriptions {
		return &statusError{code: Ydb.StatusIds_GENERIC_ERROR}
	}
	return statusf(Ydb.StatusIds_INTERNAL_ERROR, "the lookup of path %q failed", path)
}
