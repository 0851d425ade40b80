package mixed_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/balancers"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"google.golang.org/grpc"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// network is the link between a driver and the topic server.
type network struct {
	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

// openOverNetwork opens a driver with the recommended options, which the caller closes.
func (l library) openOverNetwork() (*sdk.Driver, *network) {
	pipe := testpipe.Listen()
	l.server.ListenOn(pipe)
	n := new(network)
	dialer := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
		conn, err := pipe.Dial(ctx)
		if err != nil {
			return nil, err
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.down {
			return nil, errors.Join(errors.New("connection refused"), conn.Close())
		}
		n.conns = append(n.conns, conn)
		return conn, nil
	})

	db, err := sdk.Open(l.T.Context(), "grpc://127.0.0.1:0/local", topicclient.DriverOptions(), sdk.With(config.WithGrpcOptions(dialer)), sdk.WithBalancer(balancers.SingleConn()))
	testcheck.Must(l.T, err)
	return db, n
}

// cut closes the connections, and refuses new ones until restore is called.
func (n *network) cut() (restore func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down = true
	for _, conn := range n.conns {
		_ = conn.Close() // It may be closed already.
	}
	n.conns = nil

	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.down = false
	}
}

func TestLibraryKnowsWhatAnOutageLeftUnsentAndResumesSoon(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		db, network := l.openOverNetwork()
		defer closeSDK(t, db)
		w := l.openWriter(topicclient.WriterOptions{Driver: db})
		defer closeSDK(t, w)

		var want []string
		for _, outage := range []time.Duration{time.Second, 40 * time.Second, 170 * time.Second, 11 * time.Minute} {
			testcheck.Must(t, w.Write(t.Context(), event("a", "before")))
			restore := network.cut()
			testcheck.Elapse(outage)
			wantError(t, w.Write(l.within(time.Second), event("a", "unsent")), topicclient.ErrNotWritten, context.DeadlineExceeded)
			testcheck.Must(t, w.WriteAsync(l.within(time.Millisecond), event("a", "buffered"), nil))
			testcheck.Elapse(outage)

			restore()
			if err := w.Flush(l.within(2 * time.Second)); err != nil {
				t.Errorf("two seconds after an outage of %v: %v", 2*outage, err)
			}
			want = append(want, "before", "buffered")
		}
		l.wantByGroup(map[string][]string{"a": want})
	})
}

func TestLibraryFailsAtOnceOnAClosedDriver(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		db := openSDK(t, l.server)
		w := l.openWriter(topicclient.WriterOptions{Driver: db})
		testcheck.Must(t, w.Write(t.Context(), event("a", "1")))
		closeSDK(t, db)
		testcheck.Elapse(time.Millisecond)

		soon := l.within(100 * time.Millisecond)
		wantError(t, w.Write(soon, event("a", "2")), topicclient.ErrDriverClosed, topicclient.ErrNotWritten)
		testcheck.Must(t, w.WriteAsync(soon, event("a", "3"), nil))
		wantError(t, w.Close(soon), topicclient.ErrDriverClosed)
		_, err := topicclient.OpenWriter(soon, topicclient.WriterOptions{Driver: db, Topic: libraryQueue})
		wantError(t, err, topicclient.ErrDriverClosed)
		testcheck.Must(t, soon.Err())
	})
}

func TestLibraryWritersShareALimitedConnection(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{Server: func(o *topicd.Options) { o.StreamsPerConnection = 100 }}
	runLibrary(t, opts, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		const groups, rounds = 300, 3
		var writers []*topicclient.Writer
		for i, partitions := range []string{"90", "30", "30", "30", "20"} {
			name := fmt.Sprintf("wide-%d.fifo", i)
			l.CreateQueue(name, object{"FifoQueue": "true", "YdbMinActivePartitions": partitions, "YdbMaxActivePartitions": "100"})
			w := l.openWriter(topicclient.WriterOptions{Topic: name})
			defer closeSDK(t, w)
			writers = append(writers, w)
		}

		for range rounds {
			for _, w := range writers {
				for group := range groups {
					testcheck.Must(t, w.WriteAsync(t.Context(), event(fmt.Sprint(group), "paid"), nil))
				}
			}
			for _, w := range writers {
				_, err := l.db.Topic().Describe(l.within(time.Second), libraryQueue)
				testcheck.Must(t, err)
				testcheck.Must(t, w.Flush(l.within(time.Second)))
			}
		}
		for _, w := range writers {
			if stats := w.Stats(); len(l.storedBodies(stats.Topic)) != groups*rounds || stats.Reconnects > 0 {
				t.Errorf("%d messages are stored, want %d without a broken session: %+v", len(l.storedBodies(stats.Topic)), groups*rounds, stats)
			}
		}
	})
}

// The one session alternates between the partition's two producers.
func TestLibrarySplitsAQueueAlthoughItSavesSessions(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(librarySpeed)}, func(t *testing.T, l library) {
		w := l.openWriter(topicclient.WriterOptions{MaxSessions: 1})
		defer closeSDK(t, w)
		for _, m := range backlog(60) {
			testcheck.Must(t, w.WriteAsync(t.Context(), m, nil))
		}
		testcheck.Must(t, w.Flush(t.Context()))
		if l.activePartitions() == 1 {
			t.Error("a minute of saturation has not split the queue")
		}
	})
}

func TestLibraryKeepsItsSessionsOnAnUnlimitedConnection(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		var writers []*topicclient.Writer
		for i := range 5 {
			name := fmt.Sprintf("wide-%d.fifo", i)
			l.CreateQueue(name, object{"FifoQueue": "true", "YdbMinActivePartitions": "30", "YdbMaxActivePartitions": "30"})
			w := l.openWriter(topicclient.WriterOptions{Topic: name})
			defer closeSDK(t, w)
			writers = append(writers, w)
		}

		for range 2 { // The second round reopens the sessions that ended while the connection was measured.
			for _, w := range writers {
				testcheck.Must(t, w.Write(l.within(time.Second), inManyGroups(500)...))
			}
		}
		testcheck.Elapse(time.Second)
		for _, w := range writers {
			if stats := w.Stats(); stats.Sessions != 30 {
				t.Errorf("want a session for each of 30 partitions: %+v", stats)
			}
		}
	})
}

func inManyGroups(count int) (messages []topicclient.Message) {
	for group := range count {
		messages = append(messages, event(fmt.Sprint(group), "paid"))
	}
	return messages
}

func TestLibraryNamesMaxSessionsWhenPartitionsTakeTurns(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, onePartition(), func(t *testing.T, l library) {
		l.CreateQueue("quiet", object{})
		log := new(testcheck.Log)
		quiet := l.openWriter(topicclient.WriterOptions{Topic: "quiet", MaxSessions: 1, Logger: slog.New(slog.NewTextHandler(log, nil))})
		defer closeSDK(t, quiet)
		for range 4 {
			testcheck.Must(t, l.writer.WriteAsync(t.Context(), event("a", strings.Repeat(".", 4*librarySpeed)), nil))
		}
		testcheck.Elapse(time.Second)

		err := quiet.Write(l.within(time.Second), event("a", "late"))
		wantError(t, err, topicclient.ErrNotWritten)
		if !strings.Contains(fmt.Sprint(err), "MaxSessions") || log.Count("level=WARN", "MaxSessions") != 1 {
			t.Errorf("want MaxSessions in one warning and in the error %v", err)
		}
	})
}
