package topicclient_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/balancers"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"google.golang.org/grpc"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

const eventsTopic = "/local/events"

// readerProfiles has one profile for each way in which YDB commits across a split.
var readerProfiles = []topicd.Profile{topicd.ProfileCloud, topicd.Profile244, topicd.Profile251, topicd.ProfileNewest, topicd.ProfileMain}

// events is a topic on a server in virtual time.
type events struct {
	*testserver.Server
	t  *testing.T
	db *ydb.Driver
}

func runEvents(t *testing.T, opts topicd.Options, partitions int64, test func(t *testing.T, e events)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		e := events{Server: testserver.Start(t, opts), t: t}
		e.db = e.connect(func(conn net.Conn) (net.Conn, error) { return conn, nil })
		testcheck.Must(t, e.db.Topic().Create(t.Context(), eventsTopic,
			topicoptions.CreateWithMinActivePartitions(partitions),
			topicoptions.CreateWithMaxActivePartitions(100),
			topicoptions.CreateWithAutoPartitioningSettings(topictypes.AutoPartitioningSettings{
				AutoPartitioningStrategy:           topictypes.AutoPartitioningStrategyScaleUp,
				AutoPartitioningWriteSpeedStrategy: topictypes.AutoPartitioningWriteSpeedStrategy{StabilizationWindow: time.Hour, UpUtilizationPercent: 100},
			}),
		))
		test(t, e)
	})
}

func inReaderProfiles(t *testing.T, partitions int64, test func(t *testing.T, e events)) {
	t.Helper()
	for _, profile := range readerProfiles {
		t.Run(string(profile), func(t *testing.T) { runEvents(t, topicd.Options{Profile: profile}, partitions, test) })
	}
}

// slowDisk returns a file system on which each sync of the server's log takes the given time.
func slowDisk(sync time.Duration) vfs.FS {
	return errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData && strings.HasSuffix(op.Path, ".log") {
			testcheck.Sleep(sync)
		}
		return nil
	}))
}

// connect opens a driver, whose connections pass through a function.
func (e events) connect(dialed func(net.Conn) (net.Conn, error)) *ydb.Driver {
	pipe := testpipe.Listen()
	e.ListenOn(pipe)
	return e.dial(func(ctx context.Context) (net.Conn, error) {
		conn, err := pipe.Dial(ctx)
		if err != nil {
			return nil, err
		}
		return dialed(conn)
	})
}

func (e events) dial(dial func(context.Context) (net.Conn, error)) *ydb.Driver {
	dialer := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx) })
	db, err := ydb.Open(e.t.Context(), "grpc://127.0.0.1:0/local", topicclient.DriverOptions(), ydb.With(config.WithGrpcOptions(dialer)), ydb.WithBalancer(balancers.SingleConn()))
	testcheck.Must(e.t, err)
	e.t.Cleanup(func() { testcheck.Must(e.t, db.Close(context.WithoutCancel(e.t.Context()))) })
	return db
}

// tryOpen opens a reader of the consumer "analytics", unless the options name another. The test's end closes it.
func (e events) tryOpen(opts topicclient.ReaderOptions) (*topicclient.Reader, error) {
	opts.Topic = eventsTopic
	if opts.Driver == nil {
		opts.Driver = e.db
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	if opts.Consumer == "" {
		opts.Consumer = "analytics"
		opts.AddConsumer = true
	}
	r, err := topicclient.OpenReader(e.t.Context(), opts)
	if err == nil {
		e.t.Cleanup(func() { e.close(r) })
	}
	return r, err
}

func (e events) open(opts topicclient.ReaderOptions) *topicclient.Reader {
	e.t.Helper()
	r, err := e.tryOpen(opts)
	testcheck.Must(e.t, err)
	return r
}

func (e events) close(r *topicclient.Reader) {
	e.t.Helper()
	testcheck.Must(e.t, r.Close(context.WithoutCancel(e.t.Context())))
}

func (e events) write(partition int64, bodies ...string) {
	e.t.Helper()
	records := make([]codec.Record, len(bodies))
	for i, body := range bodies {
		records[i] = codec.Record{Codec: codec.Raw, Data: []byte(body)}
	}
	testserver.Write(e.t, e.Conn, eventsTopic, partition, "", records...)
}

func (e events) writeCorrupt(partition int64) {
	e.t.Helper()
	testserver.Write(e.t, e.Conn, eventsTopic, partition, "", codec.Record{Codec: codec.Zstd, Data: []byte("no zstd")})
}

// fill writes count messages of the given size to each of the first partitions.
func (e events) fill(partitions int64, count, size int) {
	e.t.Helper()
	for partition := range partitions {
		e.write(partition, slices.Repeat([]string{fmt.Sprintf("%*s", size, "")}, count)...)
	}
}

func (e events) split(partition int64) {
	e.t.Helper()
	testcheck.Must(e.t, e.Control.Split(eventsTopic, partition))
}

func (e events) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(e.t.Context(), d)
	e.t.Cleanup(cancel)
	return ctx
}

// wantUnread checks what a new reader gets in a minute, and commits it.
func (e events) wantUnread(opts topicclient.ReaderOptions, want ...string) {
	e.t.Helper()
	r := e.open(opts)
	defer e.close(r)
	var got []string
	for m, err := range r.Messages(e.within(time.Minute)) {
		if errors.Is(err, context.DeadlineExceeded) {
			break
		}
		testcheck.Must(e.t, err)
		got = append(got, string(m.Body))
	}
	if !slices.Equal(got, want) {
		e.t.Errorf("a new reader got %q, want %q", got, want)
	}
}

// consume runs Consume in the background, until stop is called or the test ends.
func (e events) consume(r *topicclient.Reader, opts topicclient.ConsumeOptions) (stop func()) {
	ctx, cancel := context.WithCancel(e.t.Context())
	done := make(chan error, 1)
	go func() { done <- r.Consume(ctx, opts) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			e.t.Error(err) // OnceFunc would turn a fatal error into a panic.
		}
	})
	e.t.Cleanup(stop)
	return stop
}

// downloads counts the bytes of the bodies that the server sends from now on.
func (e events) downloads() *atomic.Int64 {
	var sent atomic.Int64
	e.t.Cleanup(e.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		response, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		for _, data := range response.GetReadResponse().GetPartitionData() {
			for _, batch := range data.GetBatches() {
				for _, m := range batch.GetMessageData() {
					sent.Add(int64(len(m.GetData())))
				}
			}
		}
		return topicd.Fault{}
	}))
	return &sent
}

func newLogger() (*slog.Logger, *testcheck.Log) {
	log := new(testcheck.Log)
	return slog.New(slog.NewTextHandler(log, nil)), log
}

func bodiesOf(batch []topicclient.Received) (bodies []string) {
	for _, m := range batch {
		bodies = append(bodies, string(m.Body))
	}
	return bodies
}

// tally records the messages that handlers have finished.
type tally struct {
	mu       sync.Mutex
	messages []topicclient.Received
}

func (c *tally) add(batch ...topicclient.Received) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.messages = append(c.messages, batch...)
}

func (c *tally) all() []topicclient.Received {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.messages)
}

func (c *tally) wantBodies(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(bodiesOf(c.all()), " "); got != want {
		t.Errorf("the finished messages are %q, want %q", got, want)
	}
}

// wantEachOnce checks that every partition's offsets were finished once each, in order.
func (c *tally) wantEachOnce(t *testing.T, total int) {
	t.Helper()
	next := map[int64]int64{}
	for _, m := range c.all() {
		if m.Offset != next[m.Partition] {
			t.Fatalf("got offset %d of partition %d, want %d", m.Offset, m.Partition, next[m.Partition])
		}
		next[m.Partition]++
	}
	if got := len(c.all()); got != total {
		t.Errorf("%d messages were finished, want %d", got, total)
	}
}
