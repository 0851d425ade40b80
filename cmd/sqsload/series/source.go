package series

import "context"

// Unknown stands for an offset that a Source does not know.
const Unknown = -1

// Source returns the partitions of the queue under load.
type Source interface {
	// Partitions returns all current partitions, including those that have split, in any order. The caller
	// may keep the result.
	Partitions(ctx context.Context) ([]Partition, error)
}

// Partition is a partition as a Source sees it.
type Partition struct {
	ID        int64
	From, To  string // key range, [From, To), in hexadecimal digits; empty: no bound
	Parents   []int64
	Active    bool
	End       int64 // offset of the next message
	Committed int64 // offset of the first message that is not committed, or Unknown
}
