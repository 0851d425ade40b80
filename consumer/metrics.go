package consumer

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/consumer/internal/bodies"
	"sqsgate/consumer/internal/dedup"
)

type metrics struct {
	appends     prometheus.Counter
	ops         prometheus.Counter
	rereads     prometheus.Counter
	loopsFailed prometheus.Counter
	moved       prometheus.Counter
	unmovable   prometheus.Counter
	misplaced   prometheus.Counter
	oversized   *prometheus.CounterVec
	idle        prometheus.Counter
	handedOff   prometheus.Counter

	commitsStalled   prometheus.Counter
	writerDuplicates prometheus.Counter

	idsThrottled prometheus.Counter
	idsDropped   prometheus.Counter
}

// newMetrics registers the metrics. unserved counts the failed partitions.
func newMetrics(r prometheus.Registerer, unserved func() float64, aside *asideBudget, cache *bodies.Cache, ids *dedup.Budget) *metrics {
	auto := promauto.With(r)

	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_partitions_unserved",
		Help: "Partitions that this process cannot serve because of a failure, including a corrupt journal. A queue that cannot be loaded counts as one. Alert if it stays above 0.",
	}, unserved)
	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_delayed_messages", Help: "Delayed messages of standard queues in memory.",
	}, func() float64 { return float64(aside.delayed.Load()) })
	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_set_aside_messages",
		Help: "Delayed or blocked messages that the gateway has deferred, so that it can deliver later ones. Compare with limits.delayed_messages. See docs/limits.md#how-far-a-queue-looks-ahead.",
	}, func() float64 { return float64(aside.used.Load()) })
	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_body_cache_bytes",
		Help: "Memory of the cached message bodies and of the read responses that wait to be processed. Compare with --body-cache-bytes.",
	}, func() float64 { return float64(cache.Used()) })
	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_deduplication_bytes", Help: "Memory charged for the deduplication IDs of the last five minutes. See docs/limits.md#deduplication-ids.",
	}, func() float64 { return float64(ids.Used()) })
	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_deduplication_limit_bytes", Help: "The value of limits.deduplication_bytes in effect. Throttling can begin at half of it.",
	}, func() float64 { return float64(ids.Limit()) })

	return &metrics{
		idsThrottled: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_deduplication_throttled_total", Help: "FIFO messages rejected because their IDs would exceed limits.deduplication_bytes.",
		}),
		idsDropped: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_deduplication_dropped_total", Help: "Stored deduplication IDs that were not loaded, because their queue alone exceeds limits.deduplication_bytes. New sends are not checked against them.",
		}),
		appends: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_journal_appends_total", Help: "Appends to the journals of this process's partitions.",
		}),
		ops: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_journal_ops_total", Help: "Receives, deletes and other changes appended to journals. The same change to adjacent messages can count as one.",
		}),
		rereads: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_rereads_total", Help: "Message bodies reread from the topic after a cache miss. If this is frequent, raise --body-cache-bytes.",
		}),
		loopsFailed: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_epochs_lost_total", Help: "Times that a failure stopped a partition from being served.",
		}),
		commitsStalled: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_commits_stalled_total",
			Help: "Times that a partition had offsets to commit and made no progress for a minute. See docs/troubleshooting.md#the-log-says-that-commits-are-stalled.",
		}),
		moved: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_deadletter_moved_total", Help: "Messages moved to other queues by redrive policies and message move tasks.",
		}),
		unmovable: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_deadletter_unmovable_total",
			Help: "Moves abandoned because the target queue disappeared or rejected the message. The message stays in its queue. Alert on growth. " +
				"If a dead-letter queue is already missing, no move begins, and sqsgate_queue_redrive_ignored is 1.",
		}),
		misplaced: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_misplaced_messages_total",
			Help: "Messages of FIFO queues and topics that were written to the wrong partition for their key, which can break the order of their groups. See docs/topic-api.md#choosing-a-partition.",
		}),
		writerDuplicates: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_topic_api_duplicates_total",
			Help: "Messages of Topic API writers that a FIFO queue or topic has dropped, because they repeat a deduplication ID. See docs/topic-api.md#fifo-queues.",
		}),
		idle: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_idle_closed_total", Help: "Queues unloaded from memory because they were idle.",
		}),
		handedOff: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_consumer_queues_moved_total", Help: "Queues unloaded from memory because another gateway became their owner. It should grow only at restarts.",
		}),
		oversized: auto.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_consumer_oversized_messages_total", Help: "Messages that exceed the response size limit, by outcome: dead_letter, held, skipped. Alert above 0.",
		}, []string{"outcome"}),
	}
}
