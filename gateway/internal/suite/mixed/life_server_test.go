package mixed_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/balancers"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"google.golang.org/grpc"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
	"sqsgate/topicd/store"
)

const (
	dataDir        = "data"
	retentionEvery = 5 * time.Second
)

// deployment is a gateway with its embedded topic server, in virtual time. Its two clients outlive restarts.
type deployment struct {
	t      *testing.T
	disk   *vfs.MemFS
	server *testserver.Server
	ports  atomic.Pointer[ports]
	db     *ydb.Driver
	sqs    *sqs.Client

	stopGateway func()
}

// ports connects the clients to one run of the server.
type ports struct {
	topic *testpipe.Listener
	sqs   http.Handler
	open  context.Context // ends when the connections break
	cut   context.CancelFunc
}

func deploy(t *testing.T, latency time.Duration) *deployment {
	t.Cleanup(func() { testcheck.Sleep(patience) }) // The SDK's last backoffs must end before virtual time does.

	d := &deployment{t: t, disk: vfs.NewCrashableMem()}
	d.server = testserver.Start(t, topicd.Options{
		FS: d.disk, DataDir: dataDir, MemTableBytes: 1 << 20, RetentionEvery: retentionEvery, Latency: latency,
		Profile: testserver.NoProfile, EmptyPartitions: true, BlobBytes: 1, // as in `sqsgate serve`
	})
	d.startGateway()

	db, err := d.openDriver()
	testcheck.Must(t, err)
	d.db = db
	d.sqs = sqs.New(sqs.Options{
		Region: "us-east-1", BaseEndpoint: new("http://127.0.0.1:0"), HTTPClient: d, Credentials: aws.AnonymousCredentials{},
		Retryer: aws.NopRetryer{}, // A retry could store a message twice.
	})

	t.Cleanup(func() {
		err := db.Close(context.WithoutCancel(t.Context()))
		d.stopGateway()
		d.ports.Load().cut()
		testcheck.Must(t, err)
	})
	return d
}

func (d *deployment) startGateway() {
	front, err := gateway.New(gateway.Options{Conn: d.server.Conn})
	testcheck.Must(d.t, err)

	background := context.WithoutCancel(d.t.Context())
	stopCatalog := spawn(background, func(ctx context.Context) {
		if err := front.Catalog().Run(ctx); err != nil {
			d.t.Errorf("the catalog failed: %v", err)
		}
	})
	d.stopGateway = func() {
		ctx, cancel := context.WithTimeout(background, time.Minute)
		defer cancel()
		defer stopCatalog()
		testcheck.Must(d.t, front.Close(ctx))
	}

	p := &ports{topic: testpipe.Listen(), sqs: front.Handler()}
	p.open, p.cut = context.WithCancel(background)
	d.server.ListenOn(p.topic)
	d.ports.Store(p)
}

func (d *deployment) openDriver() (*ydb.Driver, error) {
	dialer := config.WithGrpcOptions(grpc.WithContextDialer(d.dial))
	return ydb.Open(d.t.Context(), "grpc://127.0.0.1:0/local", ydb.With(dialer), ydb.WithBalancer(balancers.SingleConn()))
}

func (d *deployment) dial(ctx context.Context, _ string) (net.Conn, error) {
	p := d.ports.Load()
	if p.open.Err() != nil {
		return nil, net.ErrClosed
	}

	conn, err := p.topic.Dial(ctx)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(p.open, func() { _ = conn.Close() }) // Closing a pipe cannot fail.
	return conn, nil
}

// Do serves a request of the SQS client. The response is lost if the connections break meanwhile.
func (d *deployment) Do(r *http.Request) (*http.Response, error) {
	p := d.ports.Load()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	stop := context.AfterFunc(p.open, cancel)
	defer stop()

	w := httptest.NewRecorder()
	p.sqs.ServeHTTP(w, r.WithContext(ctx))
	if err := errors.Join(p.open.Err(), ctx.Err()); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// restartOn stops the server gracefully, and starts it on the given disk.
func (d *deployment) restartOn(disk *vfs.MemFS) {
	d.stopGateway()
	d.server.Restart(disk)
	d.ports.Load().cut()

	d.disk = disk
	d.startGateway()
}

// crash breaks all connections, and restarts the server with only the data that was synced by then.
func (d *deployment) crash() {
	d.ports.Load().cut()
	synctest.Wait()
	d.restartOn(d.disk.CrashClone(vfs.CrashCloneCfg{}))
}

// backUp returns a new disk with a backup of the running server.
func (d *deployment) backUp() *vfs.MemFS {
	checkpoint, err := d.server.Checkpoint(d.t.Context())
	testcheck.Must(d.t, err)
	var archive bytes.Buffer
	testcheck.Must(d.t, errors.Join(checkpoint.Archive(&archive), checkpoint.Close()))

	disk := vfs.NewCrashableMem()
	_, err = store.ReceiveBackup(d.t.Context(), store.Options{FS: disk, Dir: dataDir}, func() (io.Reader, error) { return &archive, nil })
	testcheck.Must(d.t, err)
	return disk
}

// spawn starts a goroutine, and returns a function that cancels it and waits for it.
func spawn(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(ctx)
	}()

	return func() {
		cancel()
		<-done
	}
}

// closeClient closes a driver, a reader, a listener or a writer.
func closeClient(client interface{ Close(context.Context) error }) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = client.Close(ctx) // The checks rely on nothing that a closing client has yet to send.
}
