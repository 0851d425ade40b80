package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/declare"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// A script that takes any response as a sign of readiness gets none before the declarations are applied.
func TestFirstResponseIsReady(t *testing.T) {
	t.Parallel()
	p := &gatewayProcess{cfg: served(t, "--in-memory"), log: slog.New(slog.DiscardHandler), reg: prometheus.NewRegistry(), failed: make(chan error, 6)}
	t.Cleanup(func() { testcheck.Must(t, p.stop()) })
	admit := p.holdClients()
	defer admit()
	for _, step := range []func(context.Context) error{p.loadSecurity, p.listen, p.connect, p.assemble, p.serve, p.awaitCatalog} {
		testcheck.Must(t, step(t.Context()))
	}
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", p.sqs.Addr().String())
	testcheck.Must(t, err)
	defer func() { _ = conn.Close() }() // the server may have closed it
	_, err = io.WriteString(conn, "GET /_localstack/health HTTP/1.0\r\n\r\n")
	testcheck.Must(t, err)
	testcheck.Must(t, conn.SetReadDeadline(time.Now().Add(100*time.Millisecond)))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("a read before the declarations: %v, want a timeout", err)
	}

	testcheck.Must(t, p.declare(t.Context()))
	testcheck.Eventually(t, 20*time.Second, "healthy", func() bool { return p.healthy(t.Context()) })
	admit()
	testcheck.Must(t, conn.SetReadDeadline(time.Now().Add(time.Minute)))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	testcheck.Must(t, err)
	testcheck.Must(t, response.Body.Close())
	if response.StatusCode != http.StatusOK {
		t.Errorf("the first response has status %d", response.StatusCode)
	}
}

func TestConfiguredQueuesAreCreatedAfterAFailure(t *testing.T) {
	t.Parallel()
	onCluster(t, func(t *testing.T, g *embeddedGateway, control *topicd.Control) {
		p := g.process
		p.declared = []declare.Queue{{Name: "orders"}}

		// YDB's client does not retry this status, so each attempt fails at once.
		allow := control.Intercept(func(call topicd.Passing) (f topicd.Fault) {
			if call.Method == "CreateTopic" {
				f.Status = Ydb.StatusIds_UNAUTHORIZED
			}
			return f
		})

		began := time.Now()
		testcheck.Must(t, p.declare(t.Context()))
		if took := time.Since(began); took >= startWait {
			t.Errorf("startup waited %v, although the first attempt had failed", took)
		}

		testcheck.Sleep(2 * declareRetry)
		if p.healthy(t.Context()) {
			t.Error("the gateway is ready without its configured queue")
		}

		allow()
		testcheck.Eventually(t, 2*declareRetry, "the gateway is ready", func() bool { return p.healthy(t.Context()) })
		g.call("SendMessage", "orders", map[string]any{"MessageBody": "first"}, nil)
	})
}
