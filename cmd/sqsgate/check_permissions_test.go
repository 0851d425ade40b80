package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// firstRun is a database in which a new YDB user runs check and serve.
type firstRun struct {
	queueRoot   string
	directories []string // those that an administrator has created
	served      bool     // a gateway of another user has created the queue "old"
	grants      []topicd.Grant
}

func grantsOn(path string, permissions ...topicd.Permission) (grants []topicd.Grant) {
	for _, permission := range permissions {
		grants = append(grants, topicd.Grant{Permission: permission, Path: path})
	}
	return grants
}

// firstRuns have the permissions of the manual, on the nearest directories that exist.
func firstRuns() map[string]firstRun {
	forTopics := []topicd.Permission{
		topicd.CreateDirectory, topicd.CreateQueue, topicd.AlterSchema, topicd.RemoveSchema,
		topicd.SelectRow, topicd.UpdateRow,
	}
	forState := append(slices.Clone(forTopics), topicd.CreateTable)
	database := grantsOn("/local", topicd.Connect, topicd.DescribeSchema)
	queues := grantsOn("/local/queues", forTopics...)
	inRoots := slices.Concat(database, queues, grantsOn("/local/sqsgate", forState...))
	inDatabase := slices.Concat(database, grantsOn("/local", forState...))
	alsoInQueues := slices.Concat(inDatabase, queues)

	return map[string]firstRun{
		"default roots":      {grants: inDatabase},
		"missing roots":      {queueRoot: "team/queues", grants: inDatabase},
		"missing state root": {queueRoot: "queues", directories: []string{"queues"}, grants: alsoInQueues},
		"existing roots":     {queueRoot: "queues", directories: []string{"queues", "sqsgate"}, grants: inRoots},
		"second user":        {queueRoot: "queues", served: true, grants: inRoots},
	}
}

func (r firstRun) flags() []string {
	return []string{"--ydb=grpc://127.0.0.1:1/local", "--queue-root=" + r.queueRoot}
}

func (r firstRun) startGateway(t *testing.T, server *testserver.Server) *embeddedGateway {
	t.Helper()
	connect := func(p *gatewayProcess, _ context.Context) error {
		p.conn = server.Conn
		return nil
	}
	return startInBubble(t, connect, r.flags()...)
}

// prepare starts the database. Call it in a bubble.
func (r firstRun) prepare(t *testing.T) *testserver.Server {
	t.Helper()
	server := testserver.Start(t, topicd.Options{})
	for _, dir := range r.directories {
		testcheck.Must(t, ydb.MakeDirectory(t.Context(), server.Conn.Scheme(), "/local", "/local/"+dir))
	}
	if r.served {
		g := r.startGateway(t, server)
		testcheck.Must(t, g.process.membership.cluster.Await(t.Context()))
		_, _, err := g.process.catalog.Create(t.Context(), catalog.CreateRequest{Name: "old"})
		testcheck.Must(t, err)
		g.stop()
	}
	return server
}

// restrict gives the user all grants except the missing ones.
func (r firstRun) restrict(server *testserver.Server, missing []topicd.Grant) (undo func()) {
	isMissing := func(g topicd.Grant) bool { return slices.Contains(missing, g) }
	return server.Control.Restrict(slices.DeleteFunc(slices.Clone(r.grants), isMissing)...)
}

// check runs the tests of the database, which must leave nothing behind.
func (r firstRun) check(t *testing.T, server *testserver.Server, missing ...topicd.Grant) (warnings []string, _ error) {
	t.Helper()
	before := countPaths(t.Context(), server.Conn).paths
	cfg := served(t, r.flags()...)

	undo := r.restrict(server, missing)
	p := newProbe(server.Conn, cfg, func(text string) { warnings = append(warnings, text) })
	err := p.run(t.Context(), cfg)
	testcheck.Must(t, p.objects.remove(t.Context()))
	undo()

	if after := countPaths(t.Context(), server.Conn).paths; after != before {
		t.Errorf("the database had %d paths before the check, and has %d", before, after)
	}
	return warnings, err
}

// serve starts a gateway, and passes a message through a new queue.
func (r firstRun) serve(t *testing.T, server *testserver.Server, missing ...topicd.Grant) error {
	t.Helper()
	defer r.restrict(server, missing)()
	g := r.startGateway(t, server)
	defer g.stop()

	testcheck.Sleep(15 * time.Second)
	if failed := g.failedChecks(); failed != "" {
		return fmt.Errorf("these readiness checks fail: %s", failed)
	}

	const queue = `"QueueUrl": "http://localhost/000000000000/first"`
	for _, call := range []struct{ action, params, want string }{
		{"CreateQueue", `"QueueName": "first"`, "QueueUrl"},
		{"SendMessage", queue + `, "MessageBody": "hello"`, "MessageId"},
		{"ReceiveMessage", queue + `, "WaitTimeSeconds": 5`, "hello"},
	} {
		body := strings.NewReader("{" + call.params + "}")
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://localhost/", body)
		request.Header.Set("Content-Type", "application/x-amz-json-1.0")
		request.Header.Set("X-Amz-Target", "AmazonSQS."+call.action)
		response := httptest.NewRecorder()
		g.process.server.Handler().ServeHTTP(response, request)
		if response.Code != http.StatusOK || !strings.Contains(response.Body.String(), call.want) {
			return fmt.Errorf("%s: %d %s", call.action, response.Code, response.Body)
		}
	}
	return nil
}

// wantPrediction requires that check passes exactly if serve works, and reports whether it has passed.
func (r firstRun) wantPrediction(t *testing.T, missing ...topicd.Grant) (passed bool) {
	t.Helper()
	t.Run(strings.ReplaceAll(fmt.Sprint("without ", missing), "/", ":"), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server := r.prepare(t)
			_, checkErr := r.check(t, server, missing...)
			serveErr := r.serve(t, server, missing...)
			passed = checkErr == nil
			if passed != (serveErr == nil) {
				t.Fatalf("check: %v\nserve: %v", checkErr, serveErr)
			}

			isNamed := func(g topicd.Grant) bool {
				if g.Permission == topicd.Connect {
					return true // A cluster rejects the connection itself, but this connection is in process.
				}
				return strings.Contains(checkErr.Error(), string(g.Permission)+" on "+g.Path)
			}
			if !passed && !slices.ContainsFunc(missing, isNamed) {
				t.Errorf("the error names no missing permission: %v", checkErr)
			}
		})
	})
	return passed
}

func TestCheckPredictsTheFirstRun(t *testing.T) {
	testsize.Slow(t)
	for name, r := range firstRuns() {
		t.Run(name, func(t *testing.T) {
			var dispensable []topicd.Grant
			for _, grant := range r.grants {
				if r.wantPrediction(t, grant) {
					dispensable = append(dispensable, grant)
				}
			}
			r.wantPrediction(t, dispensable...)
		})
	}
}

func TestCheckPredictsTheFirstRunWithoutTwoPermissions(t *testing.T) {
	testsize.Long(t)
	for name, r := range firstRuns() {
		t.Run(name, func(t *testing.T) {
			for i, first := range r.grants {
				for _, second := range r.grants[:i] {
					r.wantPrediction(t, first, second)
				}
			}
		})
	}
}

func TestManualsPermissionsSuffice(t *testing.T) {
	for name, r := range firstRuns() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := r.prepare(t)
				if warnings, err := r.check(t, server); err != nil || len(warnings) > 0 {
					t.Errorf("check: %v, with the warnings %q", err, warnings)
				}
				testcheck.Must(t, r.serve(t, server))
			})
		})
	}
}

func TestCheckNamesEachMissingPermission(t *testing.T) {
	for name, c := range map[string]struct {
		run      string
		missing  []topicd.Grant
		want     string // in the error, or "" if the check passes
		warnings []string
	}{
		"creations": {
			run: "existing roots",
			missing: slices.Concat(
				grantsOn("/local/queues", topicd.CreateQueue),
				grantsOn("/local/sqsgate", topicd.CreateQueue, topicd.CreateTable),
			),
			want: "permission ydb.granular.create_queue on /local/sqsgate, " +
				"and ydb.granular.create_table on /local/sqsgate, " +
				"and ydb.granular.create_queue on /local/queues (",
		},
		"the parent of a missing root": {
			run:     "missing roots",
			missing: grantsOn("/local", topicd.CreateQueue),
			want:    "permission ydb.granular.create_queue on /local (",
		},
		"stored state": {
			run:     "second user",
			missing: grantsOn("/local/sqsgate", topicd.UpdateRow, topicd.CreateQueue),
			want: "permission ydb.granular.update_row on /local/sqsgate/catalog, " +
				"and ydb.granular.select_row or ydb.granular.update_row on /local/sqsgate/members, " +
				"and ydb.granular.create_queue on /local/sqsgate, " +
				"and ydb.granular.create_queue on /local/sqsgate/journal (",
		},
		"listings": {
			run:     "default roots",
			missing: grantsOn("/local", topicd.DescribeSchema),
			warnings: []string{
				"ydb.granular.describe_schema on /local, " +
					"so it cannot find the topics and the state that are stored there",
			},
		},
		"dispensable": {
			run: "second user",
			missing: slices.Concat(
				grantsOn("/local/queues", topicd.SelectRow, topicd.UpdateRow),
				grantsOn("/local/sqsgate", topicd.CreateDirectory),
			),
			warnings: []string{
				"ydb.granular.select_row on /local/queues/old, so it cannot serve the queue old",
				"ydb.granular.update_row on /local/queues/old, so it cannot serve the queue old",
				"ydb.granular.create_directory on /local/sqsgate, " +
					"so it cannot delete a queue while the database is full",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := firstRuns()[c.run]
				warnings, err := r.check(t, r.prepare(t), c.missing...)
				if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
					t.Errorf("the error is %v, want %q", err, c.want)
				}
				if !slices.EqualFunc(warnings, c.warnings, strings.HasSuffix) {
					t.Errorf("the warnings are %q, want %q", warnings, c.warnings)
				}
			})
		})
	}
}

func TestCheckNamesThePermissionToConnect(t *testing.T) {
	testsize.Slow(t)
	cluster, server := startCluster(t, topicd.Options{})
	server.Control.Restrict()
	status, output := runOn(t, cluster, "check")
	if status != exitUsage || !strings.Contains(output, "lacks the permission ydb.database.connect on /local ") {
		t.Errorf("exit status %d, want %d\n%s", status, exitUsage, output)
	}
}
