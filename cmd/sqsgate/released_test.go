package main

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/format"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// The types below are expected.json of an archive; testdata/released/write.go creates it.
type (
	releasedData struct {
		Written time.Time
		Queues  map[string]releasedQueue
		SNS     releasedTopics
		Replays []releasedReplay
	}
	releasedQueue struct {
		Attributes, Tags map[string]string
		Messages         []releasedMessage
	}
	releasedMessage struct {
		State               string
		Send                map[string]any // the request
		MessageID, Sequence string
		Receives            int
		ReceiptHandle       string
	}
)

// releases lists the archives in testdata/released, oldest first.
var releases = []struct {
	commit       string
	level        format.Level
	validHandles bool // the format of its receipt handles is still accepted
}{
	{commit: "83272d2", level: 1},
	{commit: "14ebcc1", level: 2, validHandles: true},
	{commit: "42b783e", level: 3, validHandles: true},
	{commit: "28a8a19", level: 4, validHandles: true},
	{commit: "f51f5a36", level: 5, validHandles: true},
	{commit: "ae50e20a", level: 6, validHandles: true},
	{commit: "cc37f734", level: 7, validHandles: true},
	{commit: "f6a11395", level: 8, validHandles: true},
	{commit: "04349f1a", level: 8, validHandles: true},
	{commit: "8f7ee287", level: 8, validHandles: true},
	{commit: "b7d56747", level: 8, validHandles: true},
	{commit: "cac85294", level: 8, validHandles: true},
	{commit: "8dba1fa1", level: 8, validHandles: true},
	{commit: "99b5e7fd", level: 8, validHandles: true},
	{commit: "68e0af75", level: 8, validHandles: true},
	{commit: "ba8237ec", level: 8, validHandles: true},
	{commit: "18ef2049", level: 8, validHandles: true},
	{commit: "fcfbfd46", level: 8, validHandles: true},
	{commit: "589fc65c", level: 8, validHandles: true},
	{commit: "69d86edf", level: 8, validHandles: true},
	{commit: "78024eae", level: 8, validHandles: true},
	{commit: "77c1246a", level: 8, validHandles: true},
	{commit: "024295b9", level: 8, validHandles: true},
}

// TestReleasedData serves a data directory that a released binary wrote. Virtual time starts when it
// was written, so its messages, leases and deduplication IDs never age.
func TestReleasedData(t *testing.T) {
	testsize.Long(t)
	for _, release := range releases {
		t.Run(release.commit, func(t *testing.T) {
			dir, want := unpackRelease(t, release.commit)
			if _, err := topicd.VerifyStore(t.Context(), dir, 0, nil); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				testcheck.Sleep(time.Until(want.Written))
				g := startEmbedded(t, dir)
				if release.level >= 6 {
					g.checkCompactSnapshots()
					g.checkGenerations(want)
				}
				if release.level >= 4 { // Its SNS subscriptions need no conversion.
					g.checkCursors(want.SNS)
				}
				g.checkQueues(want)
				g.checkReplays(want.Replays)
				g.checkTopics(want.SNS)
				// From here on the directory has old and new records.
				deletedByHandle := []string{"in flight, to delete"}
				returning := []string{"in flight", "blocked"} // a blocked message follows one in flight in its FIFO group
				if !release.validHandles {
					deletedByHandle, returning = nil, append(returning, deletedByHandle...)
				}
				for name, q := range want.Queues {
					for _, m := range q.inState(deletedByHandle...) {
						g.call("DeleteMessage", name, map[string]any{"ReceiptHandle": m.ReceiptHandle}, nil)
					}
					g.checkDeduplication(name, q)
				}
				g.checkReceives(want, "visible")
				// Half of the purged IDs are reused now, and the others after the restart.
				for name, q := range want.Queues {
					g.checkClearedIDs(name, everyOther(q.inState("purged"), 0))
				}
				g.stop()

				g = startEmbedded(t, dir)
				for name, q := range want.Queues {
					g.checkDeduplication(name, q)
					g.checkClearedIDs(name, everyOther(q.inState("purged"), 1))
				}
				g.checkReceives(want)
				testcheck.Sleep(time.Until(want.Written.Add(400 * time.Second)))
				g.checkReceives(want, "delayed")
				testcheck.Sleep(time.Until(want.Written.Add(600 * time.Second)))
				g.checkReceives(want, returning...)
				g.checkNewMessages(want)
				if release.level >= 7 {
					g.checkReceiveOnly()
				}
				g.checkSecondQueues(want)
				g.checkCursors(want.SNS)
				g.checkNewPublications(want.SNS)
			})
		})
	}
}

func unpackRelease(t *testing.T, commit string) (dataDir string, want releasedData) {
	t.Helper()
	archive, err := zip.OpenReader(filepath.Join("testdata", "released", commit+".zip"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := errors.Join(os.CopyFS(dir, archive), archive.Close()); err != nil {
		t.Fatal(err)
	}
	expected, err := os.ReadFile(filepath.Join(dir, "expected.json"))
	if err := errors.Join(err, json.Unmarshal(expected, &want)); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "data"), want
}

func (q releasedQueue) inState(states ...string) []releasedMessage {
	return slices.DeleteFunc(slices.Clone(q.Messages), func(m releasedMessage) bool { return !slices.Contains(states, m.State) })
}

// embeddedGateway is `sqsgate serve` with default settings inside a synctest bubble.
type embeddedGateway struct {
	t       *testing.T
	process *gatewayProcess // nil after stop
}

func startEmbedded(t *testing.T, dir string) *embeddedGateway {
	t.Helper()
	return startInBubble(t, (*gatewayProcess).connect, "--data-dir", dir, "--topic-listen", "127.0.0.1:0")
}

func startInBubble(t *testing.T, connect func(*gatewayProcess, context.Context) error, flags ...string) *embeddedGateway {
	t.Helper()
	line, err := parseAgain(append([]string{"serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, flags...), nil)
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := line.Serve.Resolved()
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	p := &gatewayProcess{cfg: cfg, log: log, reg: prometheus.NewRegistry(), failed: make(chan error, 6)}
	g := &embeddedGateway{t: t, process: p}
	t.Cleanup(g.stop)
	// Virtual time does not advance while a goroutine waits on a real socket.
	inMemory := func(context.Context) (err error) {
		for _, lis := range []*net.Listener{&p.sqs, &p.admin, &p.topic} {
			if *lis == nil {
				continue
			}
			err = errors.Join(err, (*lis).Close())
			*lis = addressedListener{Listener: bufconn.Listen(1), addr: (*lis).Addr()}
		}
		return err
	}
	connected := func(ctx context.Context) error { return connect(p, ctx) }
	for _, step := range []func(context.Context) error{p.loadSecurity, p.listen, inMemory, connected, p.assemble, p.serve} {
		if err := step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.awaitCatalog(t.Context()); err != nil {
		t.Fatal(err)
	}
	return g
}

type addressedListener struct {
	net.Listener
	addr net.Addr
}

func (l addressedListener) Addr() net.Addr { return l.addr }

func (g *embeddedGateway) stop() {
	if g.process == nil {
		return
	}
	if err := g.process.stop(); err != nil {
		g.t.Error(err)
	}
	g.process = nil
}

// call expects success and decodes the response into out, unless that is nil.
func (g *embeddedGateway) call(action, queue string, params map[string]any, out any) {
	g.t.Helper()
	all := map[string]any{"QueueUrl": "http://localhost/000000000000/" + queue}
	maps.Copy(all, params)
	body, err := json.Marshal(all)
	if err != nil {
		g.t.Fatal(err)
	}
	request := httptest.NewRequestWithContext(g.t.Context(), http.MethodPost, "http://localhost/", bytes.NewReader(body))
	request.Header.Set("Content-Type", "application/x-amz-json-1.0")
	request.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	if response := g.serve(action+" on "+queue, request); out != nil && len(response) > 0 {
		if err := json.Unmarshal(response, out); err != nil {
			g.t.Fatalf("%s on %s: %v", action, queue, err)
		}
	}
}

// serve expects success and returns the response's body.
func (g *embeddedGateway) serve(what string, request *http.Request) []byte {
	g.t.Helper()
	response := httptest.NewRecorder()
	g.process.server.Handler().ServeHTTP(response, request)
	if response.Code != http.StatusOK {
		g.t.Fatalf("%s: %d %s", what, response.Code, response.Body)
	}
	return response.Body.Bytes()
}

// checkQueues compares the list of queues and their attributes, counts and tags. Later releases may add attributes.
func (g *embeddedGateway) checkQueues(want releasedData) {
	g.t.Helper()
	var list struct{ QueueURLs []string }
	g.call("ListQueues", "", nil, &list)
	var names []string
	for _, url := range list.QueueURLs {
		names = append(names, path.Base(url))
	}
	slices.Sort(names)
	if diff := cmp.Diff(slices.Sorted(maps.Keys(want.Queues)), names); diff != "" {
		g.t.Errorf("queues (-want +got):\n%s", diff)
	}
	for name, q := range want.Queues {
		got := releasedQueue{Messages: q.Messages}
		g.call("GetQueueAttributes", name, map[string]any{"AttributeNames": []string{"All", "YdbShards", "YdbDefaultGroup"}}, &got)
		g.call("ListQueueTags", name, nil, &got)
		maps.DeleteFunc(got.Attributes, func(key, _ string) bool { _, known := q.Attributes[key]; return !known })
		if diff := cmp.Diff(q, got); diff != "" {
			g.t.Errorf("queue %s (-want +got):\n%s", name, diff)
		}
	}
}

// delivery holds the fields of a received message that are compared.
type delivery struct {
	MessageID, Body, Group, Receives string
	MessageAttributes                any
}

// drain receives and deletes all visible messages of a queue, and returns them in that order.
func (g *embeddedGateway) drain(name string) (all []delivery) {
	g.t.Helper()
	for range 20 {
		var out struct {
			Messages []struct {
				delivery
				ReceiptHandle string
				Attributes    map[string]string
			}
		}
		g.call("ReceiveMessage", name, map[string]any{
			"MaxNumberOfMessages": 10, "WaitTimeSeconds": 1, "AttributeNames": []string{"All"}, "MessageAttributeNames": []string{"All"},
		}, &out)
		if len(out.Messages) == 0 {
			break
		}
		for _, m := range out.Messages {
			m.Group, m.Receives = m.Attributes["MessageGroupId"], m.Attributes["ApproximateReceiveCount"]
			all = append(all, m.delivery)
			g.call("DeleteMessage", name, map[string]any{"ReceiptHandle": m.ReceiptHandle}, nil)
		}
	}
	return all
}

// checkReceives checks that exactly the messages that were in one of the states are visible, and deletes them.
// The messages of a FIFO group must arrive in order.
func (g *embeddedGateway) checkReceives(data releasedData, states ...string) {
	g.t.Helper()
	for name, q := range data.Queues {
		var want []delivery
		for _, m := range q.inState(states...) {
			body := fmt.Sprint(m.Send["MessageBody"])
			group, _ := m.Send["MessageGroupId"].(string)
			want = append(want, delivery{m.MessageID, body, group, strconv.Itoa(m.Receives + 1), m.Send["MessageAttributes"]})
		}
		got := g.drain(name)
		slices.SortStableFunc(want, compareUnordered)
		slices.SortStableFunc(got, compareUnordered)
		if diff := cmp.Diff(want, got); diff != "" {
			g.t.Errorf("messages %q of %s (-want +got):\n%s", states, name, diff)
		}
	}
}

// compareUnordered compares deliveries whose order is not guaranteed. Those of one group are equal.
func compareUnordered(a, b delivery) int {
	if a.Group == "" && b.Group == "" {
		return strings.Compare(a.Body, b.Body)
	}
	return strings.Compare(a.Group, b.Group)
}

// checkNewMessages checks that every queue that accepts sends delivers a new message, whose ID none of its old
// messages has.
func (g *embeddedGateway) checkNewMessages(data releasedData) {
	g.t.Helper()
	for name, q := range data.Queues {
		if slices.Contains(receiveOnlyQueues, name) || slices.Contains(secondQueues, name) {
			continue
		}

		g.call("SetQueueAttributes", name, map[string]any{"Attributes": map[string]string{"DelaySeconds": "0"}}, nil)
		send := map[string]any{"MessageBody": "new"}
		if path.Ext(name) == ".fifo" {
			send["MessageGroupId"], send["MessageDeduplicationId"] = "group-0", "new"
		}
		var sent struct{ MessageID string }
		g.call("SendMessage", name, send, &sent)
		if got := g.drain(name); len(got) != 1 || got[0].Body != "new" || got[0].MessageID != sent.MessageID {
			g.t.Errorf("%s delivered %+v, want only the new message %s", name, got, sent.MessageID)
		}
		if slices.ContainsFunc(q.Messages, func(m releasedMessage) bool { return m.MessageID == sent.MessageID }) {
			g.t.Errorf("a new message of %s has the old ID %s", name, sent.MessageID)
		}
	}
}
