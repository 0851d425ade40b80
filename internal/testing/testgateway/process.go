package testgateway

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/testserver"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// seldom is the servers' housekeeping interval. The default of seconds would mean thousands of
// runs in hours of virtual time.
const seldom = time.Hour

// process is one run of the servers.
type process struct {
	topics   *testserver.Server
	server   *gateway.Server
	listener *testpipe.Listener
	web      *http.Server

	connections sync.WaitGroup
	stopCatalog context.CancelFunc
	catalogDone chan error
	webDone     chan error
}

func startProcess(opts Options, disk vfs.FS) (*process, error) {
	topicOptions := topicd.Options{FS: disk, RetentionEvery: seldom, Latency: opts.Latency}
	if opts.Control {
		topicOptions.Control = topicd.NewControl()
	}
	topics, err := testserver.Open(topicOptions)
	if err != nil {
		return nil, err
	}

	server, err := gateway.New(gateway.Options{
		Conn:    topics.Conn,
		Catalog: catalog.Options{RefreshInterval: seldom},
		Pool:    partition.Options{FIFORate: opts.FIFORate},
		Logger:  opts.Logger,
	})
	if err != nil {
		return nil, errors.Join(err, topics.Close())
	}

	p := &process{topics: topics, server: server}
	p.runCatalog()
	p.serve(server.Handler())
	return p, nil
}

func (p *process) runCatalog() {
	ctx, stop := context.WithCancel(context.Background())
	p.stopCatalog = stop
	p.catalogDone = make(chan error, 1)
	go func() { p.catalogDone <- p.server.Catalog().Run(ctx) }()
}

func (p *process) serve(handler http.Handler) {
	p.listener = testpipe.Listen()
	p.web = &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute, ConnState: p.noteConnection}
	p.webDone = make(chan error, 1)

	go func() {
		err := p.web.Serve(p.listener)
		if errors.Is(err, http.ErrServerClosed) {
			err = nil
		}
		p.webDone <- err
	}()
}

func (p *process) noteConnection(_ net.Conn, state http.ConnState) {
	if state == http.StateNew {
		p.connections.Add(1)
	}
	if state == http.StateClosed {
		p.connections.Done()
	}
}

func (p *process) closeServer() error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return p.server.Close(ctx)
}

func (p *process) stop() error {
	err := errors.Join(p.web.Close(), <-p.webDone, p.closeServer())
	p.connections.Wait() // A request outlives its client, for at most the gateway's request timeout.

	p.stopCatalog()
	return errors.Join(err, <-p.catalogDone, p.topics.Close())
}
