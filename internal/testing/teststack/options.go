package teststack

import (
	"bytes"
	"io"
	"log/slog"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/broker/homes"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// Options says how a stack differs from the default. The zero value is a standalone gateway without access keys.
type Options struct {
	// Each of these functions, if set, changes the options of one component.
	Gateway  func(*gateway.Options)
	Consumer func(*consumer.Options)
	Catalog  func(*catalog.Options)
	Pool     func(*partition.Options)
	Server   func(*topicd.Options)

	// Control injects faults into the topic server before the gateway's first call.
	Control func(*topicd.Control)
	// Profile is the YDB version that the topic server imitates. The default is that of [testserver.Start].
	Profile topicd.Profile
	// SharedServer is a topic server that outlives the stack. If it is set, Server, Control and Profile do not apply.
	SharedServer *testserver.Server
	// Remote connects the gateway to the topic server over TCP, which needs real time.
	Remote bool
	// Link, if set, carries the gateway's calls to a topic server that is not remote.
	Link *Link
	// Log receives the gateway's warnings and errors, except the request log. The default is the test's output.
	Log *testcheck.Log
	// Join puts the gateway into cluster mode. Most tests use a [Fleet] instead.
	Join func(conn *ydb.Conn) *homes.Homes

	beforeCall func()       // called before each call over Link
	taskLog    *slog.Logger // of move tasks and replays; nil discards
}

// WithQuotas returns options that enforce the topics' write quotas, and give SNS deliveries that much memory.
func WithQuotas(deliveryBytes int64) Options {
	return Options{
		Log:     new(testcheck.Log),
		Server:  func(o *topicd.Options) { o.EnforceQuota = true },
		Gateway: func(o *gateway.Options) { o.DeliveryBytes = deliveryBytes },
	}
}

// FIFORate returns a value for [Options.Pool] that limits each FIFO partition, and throttles a send instead of delaying
// it.
func FIFORate(perSecond int) func(*partition.Options) {
	return func(o *partition.Options) {
		o.FIFORate = perSecond
		o.ThrottleWait = -1
	}
}

// ShortTimeout is a value for [Options.Gateway] that ends the retries of a failing request after a second.
func ShortTimeout(o *gateway.Options) { o.RequestTimeout = time.Second }

// AutoCreateConsumers is a value for [Options.Catalog] that lets the gateway add a missing consumer to a topic.
func AutoCreateConsumers(o *catalog.Options) { o.AutoCreateConsumer = true }

// WithoutRequests returns a writer that copies all lines to log, except the line that each request produces.
func WithoutRequests(log io.Writer) io.Writer { return requestFilter{log} }

type requestFilter struct{ log io.Writer }

func (f requestFilter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("msg=request ")) {
		return len(line), nil
	}

	return f.log.Write(line)
}
