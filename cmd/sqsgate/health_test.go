package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// onCluster runs a test with a standalone gateway that has the open queue q.
func onCluster(t *testing.T, test func(t *testing.T, g *embeddedGateway, control *topicd.Control)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{Control: topicd.NewControl()})
		connect := func(p *gatewayProcess, _ context.Context) error {
			p.conn = server.Conn
			return nil
		}
		g := startInBubble(t, connect, "--ydb", "grpc://127.0.0.1:1/local")
		testcheck.Must(t, g.process.membership.cluster.Await(t.Context()))

		_, _, err := g.process.catalog.Create(t.Context(), catalog.CreateRequest{Name: "q"})
		testcheck.Must(t, err)
		g.wantServing(time.Second)
		test(t, g, server.Control)
	})
}

// failedChecks returns the names of the checks of /readyz that fail.
func (g *embeddedGateway) failedChecks() string {
	var failed []string
	for name, check := range g.process.checks() {
		if check(g.t.Context()) != nil {
			failed = append(failed, name)
		}
	}
	return strings.Join(failed, " ")
}

// wantServing checks for a while that the gateway is ready, and that a message passes through q.
func (g *embeddedGateway) wantServing(d time.Duration) {
	g.t.Helper()
	for began := time.Now(); time.Since(began) < d; testcheck.Sleep(250 * time.Millisecond) {
		if failed := g.failedChecks(); failed != "" {
			g.t.Fatalf("after %v these checks fail: %s", time.Since(began), failed)
		}

		var received struct{ Messages []struct{} }
		g.call("SendMessage", "q", map[string]any{"MessageBody": "x"}, new(struct{}))
		g.call("ReceiveMessage", "q", map[string]any{}, &received)
		if len(received.Messages) != 1 {
			g.t.Fatalf("after %v a receive has %d messages", time.Since(began), len(received.Messages))
		}
	}
}

// createInVain leaves a record waiting for the catalog's log, if that accepts none.
func (g *embeddedGateway) createInVain() {
	ctx, cancel := context.WithTimeout(g.t.Context(), time.Second)
	defer cancel()
	if _, _, err := g.process.catalog.Create(ctx, catalog.CreateRequest{Name: "other"}); err == nil {
		g.t.Fatal("the catalog has accepted a record")
	}
}

// silence drops the messages of a method on the paths that contain a text.
func silence(control *topicd.Control, method, path string) (undo func()) {
	return control.Intercept(func(p topicd.Passing) topicd.Fault {
		return topicd.Fault{Drop: p.Method == method && strings.Contains(p.Path, path)}
	})
}

func TestReadyWhileTheCoordinationTabletIsAway(t *testing.T) {
	onCluster(t, func(t *testing.T, g *embeddedGateway, control *topicd.Control) {
		undo := silence(control, "Session", "")
		g.wantServing(20 * time.Second)
		testcheck.Eventually(t, 10*time.Second, "the gateway has lost its view", func() bool { return g.failedChecks() == "gateways" })

		undo()
		testcheck.Eventually(t, 10*time.Second, "the gateway is ready", func() bool { return g.failedChecks() == "" })
	})
}

func TestReadyWhileTheCatalogTabletIsAway(t *testing.T) {
	onCluster(t, func(t *testing.T, g *embeddedGateway, control *topicd.Control) {
		allowWrites := silence(control, "StreamWrite", "catalog")
		g.createInVain()
		allowReads := silence(control, "StreamRead", "catalog")
		g.wantServing(30 * time.Second)

		allowReads()
		testcheck.Eventually(t, 20*time.Second, "the catalog is read", func() bool { return g.process.catalog.Ready() == nil })
		allowWrites()
		g.wantServing(20 * time.Second)
	})
}

func TestNotReadyIfTheDatabaseHoldsWrites(t *testing.T) {
	onCluster(t, func(t *testing.T, g *embeddedGateway, control *topicd.Control) {
		defer silence(control, "StreamWrite", "")()
		g.createInVain()
		testcheck.Eventually(t, 15*time.Second, "the check fails", func() bool { return g.failedChecks() == "database" })
	})
}

func TestNotReadyWithoutPermissions(t *testing.T) {
	onCluster(t, func(t *testing.T, g *embeddedGateway, control *topicd.Control) {
		defer control.Intercept(func(p topicd.Passing) topicd.Fault {
			if strings.HasPrefix(p.Method, "Stream") {
				return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
			}
			return topicd.Fault{}
		})()
		testcheck.Eventually(t, 15*time.Second, "the check fails", func() bool { return g.failedChecks() == "catalog" })
	})
}
