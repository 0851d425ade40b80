package testgateway

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/partition"
)

// Options configures a Gateway. The zero value has the gateway's defaults.
type Options struct {
	// Logger receives the gateway's log.
	Logger *slog.Logger
	// FIFORate is the messages per second that a FIFO partition accepts.
	FIFORate int
	// Latency is the round trip between the gateway and the topic server.
	Latency time.Duration
	// Control enables Gateway.Split. It adds work to every call of the topic server.
	Control bool
}

// Gateway is a gateway with its topic server. Its clients are safe for concurrent use, but its
// own methods are not.
type Gateway struct {
	// Client has the SDK's default settings.
	Client *sqs.Client

	opts    Options
	disk    *vfs.MemFS
	process atomic.Pointer[process] // nil while the gateway is down
	links   []*link
}

// Start starts a Gateway, and closes it when the test ends. By default, warnings go to the test's output.
func Start(t testing.TB, opts Options) *Gateway {
	t.Helper()
	testsize.LimitVirtualTime(t)
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	}

	g, err := Open(opts)
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, g.Close()) })
	return g
}

// Open starts a Gateway for an example, which has no testing.TB. The caller closes it.
func Open(opts Options) (*Gateway, error) {
	g := &Gateway{opts: opts, disk: vfs.NewMem()}
	if err := g.Restart(); err != nil {
		return nil, err
	}

	g.Client, _ = g.Connect()
	return g, nil
}

// Kill imitates SIGKILL: connections break, and nothing that the servers write at shutdown is kept.
// It works only in a synctest bubble.
func (g *Gateway) Kill() error {
	synctest.Wait() // no file may change while the disk is copied
	left := vfs.NewMem()
	_, err := vfs.Clone(g.disk, left, "/", "/")
	g.disk = left

	return errors.Join(err, g.process.Swap(nil).stop())
}

// Restart starts the gateway and the topic server after Kill.
func (g *Gateway) Restart() error {
	p, err := startProcess(g.opts, g.disk)
	g.process.Store(p)
	return err
}

// Close disconnects the clients and stops the servers.
func (g *Gateway) Close() error {
	for _, l := range g.links {
		l.cut()
	}

	if p := g.process.Swap(nil); p != nil {
		return p.stop()
	}
	return nil
}

// CreateQueue creates a queue and returns its URL. It sets FifoQueue if the name ends in ".fifo".
func (g *Gateway) CreateQueue(ctx context.Context, name string, attributes map[string]string) (string, error) {
	all := make(map[string]string)
	if strings.HasSuffix(name, ".fifo") {
		all["FifoQueue"] = "true"
	}
	maps.Copy(all, attributes)

	out, err := g.Client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name, Attributes: all})
	if err != nil {
		return "", err
	}
	return *out.QueueUrl, nil
}

// Write puts a record into the topic of a standard queue, as a Topic API writer does.
func (g *Gateway) Write(ctx context.Context, queue string, r codec.Record) error {
	results := g.process.Load().server.Pool().Write(ctx, partition.Topic{Path: topicOf(queue)}, []partition.Message{{Record: r}})
	return results[0].Err
}

// Split splits a partition of a queue. It needs Options.Control.
func (g *Gateway) Split(queue string, partitionID int64) error {
	return g.process.Load().topics.Control.Split(topicOf(queue), partitionID)
}

// Partitions returns the number of active partitions to which the gateway writes a queue's messages.
func (g *Gateway) Partitions(ctx context.Context, queue string) (int, error) {
	partitions, err := g.process.Load().server.Pool().Map(ctx, topicOf(queue))
	if err != nil {
		return 0, err
	}
	return len(partitions.Active()), nil
}

func topicOf(queue string) string { return "/local/" + queue }
