package partition

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/partition/meter"
	"sqsgate/partition/sessions"
)

const defaultFIFORate = 1000

// Options configures a Pool. Only Topics is required.
type Options struct {
	// Topics is the topic service of a YDB cluster or of the in-process server.
	Topics Ydb_Topic_V1.TopicServiceClient
	// Name identifies this process among the writers of the same topics. If it is stable across restarts,
	// the server already knows the producer IDs; a YDB cluster needs a transaction to register each new
	// one. If it is empty, every process startup uses new IDs.
	Name string
	// Application means that the pool belongs to a Topic API application, not to a gateway. Queues can then tell its
	// messages from SQS sends by their producer IDs. It uses at most two sessions per partition, because they share the
	// application's connection. A message that the server skips as a duplicate succeeds at once, with the offset -1.
	// It also notices a recreated topic (ErrReplaced), and sends no more of a call's messages once one has failed.
	Application bool
	// Sessions, if set, is a budget that the pool shares with other pools. Write then opens a session only while fewer
	// than MaxSessions of the budget are open, and takes turns with the other sessions beyond that. If MaxSessions is 0,
	// the budget chooses the limit.
	Sessions    *sessions.Budget
	MaxSessions int
	// NewIDs limits how many sessions may be registering a new producer ID at once, which is expensive for a YDB
	// cluster. A session counts until it opens, but for at most a second. A failed one counts for the whole second.
	// Above the limit, [Lanes] waits, and other producers write without an ID for now. 0 means unlimited.
	NewIDs int
	// Producers is the maximum number of write sessions per partition. The default is 8. A partition that
	// should not split uses one.
	Producers int
	// MaxQueuedBytes limits the bytes waiting for a response per partition, including 256 bytes of overhead per
	// message. The default is 32 MiB. With WriteOptions.Whole, the total can reach twice the limit, but usually exceeds
	// it by less than one batch.
	MaxQueuedBytes int64
	// MaxInFlightBytes limits the bytes in flight per producer. A single request may exceed it.
	// The default is 8 MiB.
	MaxInFlightBytes int64
	// IdleTimeout is how long an unused write session stays open. The default is 5 minutes.
	IdleTimeout time.Duration
	// LaneSessions limits the write sessions of all Lanes. Above the limit, the least recently used idle
	// sessions are closed. The default is 2000.
	LaneSessions int
	// MapAge is the age after which using a partition map refreshes it in the background. The
	// default is 1 minute.
	MapAge time.Duration
	// FIFORate (messages per second) and FIFOBurst limit each partition of a FIFO topic. The
	// default rate is 1000, and the default burst equals the rate.
	FIFORate, FIFOBurst int
	// ThrottleWait is how long a message may wait for the FIFO rate limit. The default is 200 ms.
	// A negative value disables waiting.
	ThrottleWait time.Duration
	// HeldBack, if set, is called repeatedly while a FIFO partition is at its limit of messages per second and a
	// split would help. It gets the bytes per second that the partition accepts, with metadata. It must
	// neither block nor call the Pool.
	HeldBack func(path string, bytesPerSecond int64)
	// GroupsMoved, if set, is called when partitions were added to a topic without autopartitioning. That
	// remaps message groups. The first FIFO send, or Lanes write with a group, that uses the new partitions
	// waits until it returns. partitions is the new total.
	GroupsMoved func(ctx context.Context, path string, partitions int)
	// Logger receives the log messages. nil discards them.
	Logger *slog.Logger
	// Metrics records the pool's measurements. nil discards them.
	Metrics *meter.Set
}

func (o Options) withDefaults() Options {
	o.Producers = cmp.Or(o.Producers, 8)
	o.MaxQueuedBytes = cmp.Or(o.MaxQueuedBytes, 32<<20)
	o.MaxInFlightBytes = cmp.Or(o.MaxInFlightBytes, 8<<20)
	o.IdleTimeout = cmp.Or(o.IdleTimeout, 5*time.Minute)
	o.LaneSessions = cmp.Or(o.LaneSessions, 2000)
	o.MapAge = cmp.Or(o.MapAge, time.Minute)
	o.FIFORate = cmp.Or(o.FIFORate, defaultFIFORate)
	o.FIFOBurst = cmp.Or(o.FIFOBurst, o.FIFORate)
	o.ThrottleWait = cmp.Or(o.ThrottleWait, 200*time.Millisecond)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Metrics = cmp.Or(o.Metrics, meter.Discard())
	return o
}

func (o Options) validate() error {
	switch {
	case o.Topics == nil:
		return errors.New("partition: Topics is required")
	case o.Producers < 1 || o.Producers > 256:
		return errors.New("partition: Producers must be between 1 and 256")
	case o.NewIDs < 0, o.LaneSessions < 0:
		return errors.New("partition: NewIDs and LaneSessions must not be negative")
	case o.MaxSessions < 0:
		return errors.New("partition: MaxSessions must not be negative")
	case o.MaxQueuedBytes < 1, o.MaxInFlightBytes < 1:
		return errors.New("partition: byte limits must be positive")
	case o.IdleTimeout < 1, o.MapAge < 1:
		return errors.New("partition: IdleTimeout and MapAge must be positive")
	case o.FIFORate < 1, o.FIFOBurst < 1:
		return errors.New("partition: the FIFO rate must be positive")
	}
	return nil
}
