package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// runProbe runs the tests of the database, and leaves the test objects.
func runProbe(ctx context.Context, t *testing.T, server *testserver.Server, flags ...string) (*probe, error) {
	t.Helper()
	cfg := served(t, append(flags, "--ydb=grpc://127.0.0.1:1/local")...)
	p := newProbe(server.Conn, cfg, func(string) {})
	return p, p.run(ctx, cfg)
}

func wantNoPaths(t *testing.T, server *testserver.Server) {
	t.Helper()
	if n := countPaths(t.Context(), server.Conn).paths; n != 0 {
		t.Errorf("%d paths are left", n)
	}
}

func isCreation(p topicd.Passing) bool {
	return p.Direction == topicd.FromClient && (strings.HasPrefix(p.Method, "Create") || p.Method == "MakeDirectory")
}

func TestNoGatewayTakesTestObjectsForQueues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		g := firstRun{}.startGateway(t, server)

		// The second check's state root lies in the gateway's queue root.
		for _, flags := range [][]string{nil, {"--state-root=other", "--consumer=other"}} {
			_, err := runProbe(t.Context(), t, server, flags...)
			testcheck.Must(t, err)
		}

		testcheck.Sleep(5 * time.Minute)
		if queues := g.process.catalog.List("", "", 100); len(queues) > 0 {
			t.Errorf("the gateway lists %q", queues)
		}
	})
}

func TestChecksRunAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		var checks sync.WaitGroup
		for range 3 {
			checks.Go(func() {
				p, err := runProbe(t.Context(), t, server, "--queue-root=queues")
				if err := errors.Join(err, p.objects.remove(t.Context())); err != nil {
					t.Error(err)
				}
			})
		}
		checks.Wait()

		// A root stays if the check that has created it was not the last to end.
		if n := countPaths(t.Context(), server.Conn).paths; n > 2 {
			t.Errorf("%d paths are left, want at most the two roots", n)
		}
	})
}

func TestCheckEndsDuringEachCreation(t *testing.T) {
	for number, reached := int32(1), true; reached; number++ {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()

			var creations atomic.Int32
			server.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				if !isCreation(p) || creations.Add(1) != number {
					return topicd.Fault{}
				}
				interrupt()
				return topicd.Fault{Delay: time.Second}
			})

			began := time.Now()
			p, _ := runProbe(ctx, t, server, "--queue-root=team/queues") // The last run is not interrupted.
			reached = ctx.Err() != nil
			if reached && (time.Since(began) < time.Second || creations.Load() != number) {
				t.Errorf("the check must await creation %d and start no other, but has started %d", number, creations.Load())
			}

			testcheck.Must(t, p.objects.remove(t.Context()))
			wantNoPaths(t, server)
		})
	}
}

func TestInterruptedCheckCreatesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		objects := newTestObjects(server.Conn)
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()

		// The second object in a directory needs no lookup, which would notice the interruption too.
		const dir = "/local/queues"
		testcheck.Must(t, objects.createTopic(ctx, objects.newTopic(dir)))
		interrupt()
		topic := objects.newTopic(dir)
		if err := objects.createTopic(ctx, topic); !errors.Is(err, context.Canceled) {
			t.Errorf("the creation returned %v, want the interruption", err)
		}

		found, err := exists(t.Context(), server.Conn, topic.GetPath())
		if found || err != nil {
			t.Errorf("the topic exists: %t, %v", found, err)
		}
	})
}

func TestCheckRemovesItsObjectsAfterASignal(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		cluster, server := startCluster(t, topicd.Options{})
		server.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method != "StreamWrite" {
				return topicd.Fault{}
			}
			signalSelf(t, s)
			return topicd.Fault{Drop: true}
		})

		status, output := runOn(t, cluster, "check", "--queue-root=queues")
		if status != exitError || !strings.Contains(output, errInterrupted.Error()) {
			t.Errorf("%v: exit status %d, want %d\n%s", s, status, exitError, output)
		}
		wantNoPaths(t, server)
	}
}

func TestCheckNamesWhatItCannotRemove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		p, err := runProbe(t.Context(), t, server)
		testcheck.Must(t, err)

		server.Control.Fail("DropTopic", 1, Ydb.StatusIds_INTERNAL_ERROR)
		server.Control.Fail("DropNode", 1, Ydb.StatusIds_SCHEME_ERROR) // A failed lookup is retried.
		err = p.objects.remove(t.Context())
		if want := "[/local/sqsgate/" + p.objects.name + "-1]"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %s", err, want)
		}
		if n := countPaths(t.Context(), server.Conn).paths; n != 2 {
			t.Errorf("%d paths are left, want that topic and the state root", n)
		}
	})
}

func TestCheckWaitsForTheQuotaToRemoveItsObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		p, err := runProbe(t.Context(), t, server)
		testcheck.Must(t, err)

		// Another client of the database leaves one operation every 20 s, for a minute.
		scarce := topicd.RateLimit{Count: 1, Per: 20 * time.Second}
		server.Control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{scarce}})
		ended := time.AfterFunc(time.Minute, func() { server.Control.SetQuotas(topicd.Quotas{}) })
		defer ended.Stop()

		testcheck.Must(t, p.objects.remove(t.Context()))
		wantNoPaths(t, server)
	})
}
