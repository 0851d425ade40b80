package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/inprocess"
	"sqsgate/topicd"
)

const (
	savedServices  = 4
	unfinishedStop = "stopping before all declared queues and topics are applied"
	deniedStop     = "stopping while a declared MessageRetentionPeriod is denied"
)

// savedDefinitions returns a file in which each service has a queue, a dead-letter queue and a subscription.
// The lines of first precede those queues.
func savedDefinitions(t *testing.T, first string) string {
	t.Helper()
	queues := "queues:\n" + first
	topics := "topics:\n- name: events\n  subscriptions:\n"
	for i := range savedServices {
		queues += fmt.Sprintf("- name: dead%d\n- name: service%[1]d\n  attributes:\n"+
			"    RedrivePolicy: {deadLetterTargetArn: 'arn:aws:sqs:us-east-1:000000000000:dead%[1]d', maxReceiveCount: 3}\n", i)
		topics += fmt.Sprintf("  - queue: service%d\n", i)
	}

	path := filepath.Join(t.TempDir(), "definitions.yaml")
	testcheck.Must(t, os.WriteFile(path, []byte(queues+topics), 0o600))
	return path
}

// startLogged starts a gateway in front of a server, and lets it begin its declarations.
func startLogged(t *testing.T, server *testserver.Server, flags ...string) (*embeddedGateway, *testcheck.Log) {
	t.Helper()
	log := new(testcheck.Log)
	connect := func(p *gatewayProcess, _ context.Context) error {
		p.conn = ydb.InProcess("/local", inprocess.NewChannel(), server.Register)
		p.log = slog.New(slog.NewTextHandler(log, nil))
		return nil
	}

	g := startInBubble(t, connect, append(flags, "--ydb", "grpc://127.0.0.1:1/local")...)
	testcheck.Must(t, g.process.membership.cluster.Await(t.Context()))
	testcheck.Must(t, g.process.declare(t.Context()))
	return g, log
}

func (g *embeddedGateway) awaitReady() {
	g.t.Helper()
	testcheck.Eventually(g.t, 2*time.Minute, "/readyz passes", func() bool { return g.failedChecks() == "" })
}

func (g *embeddedGateway) wantServices() {
	g.t.Helper()
	for i := range savedServices {
		name := fmt.Sprint("service", i)
		if q, _ := g.process.catalog.Cached(name); q.Attributes["RedrivePolicy"] == "" {
			g.t.Errorf("%s or its redrive policy is missing", name)
		}
		if _, _, exists := g.process.catalog.SNS().Cached(entry.Subscription("events", name)); !exists {
			g.t.Errorf("the subscription of %s is missing", name)
		}
	}
}

// These are the steps of "Recreate a deployment" in the manual.
func TestSlowRestoreIsReadyOnlyWhenItIsComplete(t *testing.T) {
	file := savedDefinitions(t, "")
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{Latency: 300 * time.Millisecond})
		g, log := startLogged(t, server, "--definitions", file)
		if failed := g.failedChecks(); failed != "declarations" {
			t.Errorf("during the restore, the failed checks are %q", failed)
		}
		defer g.process.announceReady(t.Context())()

		g.awaitReady()
		g.process.warnOfUnfinishedDeclarations()
		if text := log.String(); !log.Has("applying the declarations") || strings.Contains(text, "error=") || log.Has(unfinishedStop) {
			t.Errorf("the log is:\n%s", text)
		}
		g.stop()

		g, _ = startLogged(t, server)
		g.awaitReady()
		g.wantServices()
	})
}

func TestSlowDeclarationsOfTheSettingsLeaveReadyzAlone(t *testing.T) {
	file := savedDefinitions(t, "")
	synctest.Test(t, func(t *testing.T) {
		g, _ := startLogged(t, testserver.Start(t, topicd.Options{Latency: 200 * time.Millisecond}), "--config", file)
		if failed := g.failedChecks(); failed != "" || g.process.healthy(t.Context()) {
			t.Errorf("the failed checks are %q, want none, but an unhealthy gateway", failed)
		}
	})
}

func TestStopReportsUnfinishedDeclarations(t *testing.T) {
	t.Parallel()
	cfg := served(t, "--in-memory", "--topicd-latency=10ms")
	cfg.SNSTopics = []declared.Topic{{Name: "events"}}
	ctx, stop := context.WithCancel(t.Context())
	stop()

	log := new(testcheck.Log)
	testcheck.Must(t, runServe(ctx, cfg, slog.New(slog.NewTextHandler(log, nil)), nil))
	if n := strings.Count(log.String(), unfinishedStop); n != 1 {
		t.Errorf("the log has %d warnings:\n%s", n, log.String())
	}
}

func TestDeniedPeriodLeavesARestoreReady(t *testing.T) {
	for period, retried := range map[string]bool{"345600": false, "1209600": true} {
		file := savedDefinitions(t, "- name: orders@shop\n  attributes: {MessageRetentionPeriod: "+period+"}\n")
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			_, err := server.Conn.Topics().CreateTopic(t.Context(),
				&Ydb_Topic.CreateTopicRequest{Path: "/local/orders", Consumers: []*Ydb_Topic.Consumer{{Name: "shop"}}})
			testcheck.Must(t, err)
			allow := server.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				if p.Method == "AlterTopic" && p.Path == "/local/orders" && p.Direction == topicd.FromClient {
					f.Status = Ydb.StatusIds_UNAUTHORIZED
				}
				return f
			})

			g, log := startLogged(t, server, "--definitions", file)
			g.awaitReady()
			g.wantServices()
			if failing, _ := g.failingGauges(); (failing == "declarations") != retried {
				t.Errorf("with a period of %s s, the gauges %q fail", period, failing)
			}

			g.process.warnOfUnfinishedDeclarations()
			if !log.Has(deniedStop) || !log.Has(`denied="queue orders@shop"`) || log.Has(unfinishedStop) {
				t.Errorf("with a period of %s s, the log is:\n%s", period, log.String())
			}

			allow()
			testcheck.Sleep(5 * time.Second)
			q, _ := g.process.catalog.Cached("orders@shop")
			failing, _ := g.failingGauges()
			if (q.Attributes["MessageRetentionPeriod"] == period) != retried || failing != "" {
				t.Errorf("with a period of %s s and the right, the attributes are %v, and the gauges %q fail", period, q.Attributes, failing)
			}
		})
	}
}
