package consumer

import (
	"log/slog"

	"sqsgate/consumer/internal/topology"
	"sqsgate/internal/ydb"
)

// A FIFO queue orders a group only within a partition and its descendants. A Topic API writer that chooses another
// partition than SQS senders do breaks that order, and nothing else would show it.

// orderedKeys returns the range in which the keys of the partition's messages belong. A standard queue accepts all keys.
// So does a changefeed, whose table keeps each row in order, but places it by another hash than that of its key.
func (pl *partitionLoop) orderedKeys() topology.KeyRange {
	if !pl.spec.FIFO || pl.spec.Changefeed {
		return topology.KeyRange{}
	}
	placed, _, _ := pl.partitions.lookup(pl.owner.partition)
	return placed.Keys
}

// noteMisplaced counts a message whose key lies outside that range. It warns of the first one since the queue was opened.
func (pl *partitionLoop) noteMisplaced(m *ydb.Message) {
	pl.metrics.misplaced.Inc()
	pl.misplacedWarning.Do(func() {
		pl.log.Warn("a message's __key belongs to another partition, so its group can be delivered out of order; "+
			"let the writer choose the partition by the MD5 of the key, as docs/topic-api.md shows",
			slog.Int64("offset", m.Offset), slog.String("producer", m.ProducerID))
	})
}
