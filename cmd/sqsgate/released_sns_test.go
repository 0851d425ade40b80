package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
)

type (
	// releasedTopics is the SNS part of expected.json. It is empty for releases without SNS.
	releasedTopics struct {
		Queries, Publications []releasedExchange
		// Deliveries holds the publications that each subscribed queue must get, in order. Some of them
		// had not been delivered when the release stopped.
		Deliveries map[string][]string
		// UnderReplacedFilter holds the deliveries that only a former filter has matched. They are not in Publications.
		UnderReplacedFilter []string
	}
	// releasedExchange is a form-encoded request and the release's XML response.
	releasedExchange struct{ Request, Response string }
)

// TestReleasedBacklogs opens subscriptions of release 0.3 at each stage of their conversion. Each has more undelivered
// publications than its consumer forwards at a time, and gets further ones while it is converted.
func TestReleasedBacklogs(t *testing.T) {
	testsize.Long(t)
	for archive, stage := range map[string]entry.Stage{
		"unfinished-backlog": entry.OwnConsumer,
		"unfinished-frozen":  entry.Frozen,
		"unfinished-cut":     entry.Cut,
	} {
		t.Run(archive, func(t *testing.T) {
			dir, want := unpackRelease(t, archive)
			if got := lastLoggedStage(t, dir); got != stage {
				t.Fatalf("the archive has the stage %v, want %v", got, stage)
			}

			synctest.Test(t, func(t *testing.T) {
				testcheck.Sleep(time.Until(want.Written))
				// The queues' write quotas keep the backlogs, so the conversions must wait at their cuts.
				g := startInBubble(t, (*gatewayProcess).connect, "--data-dir", dir, "--topic-listen", "127.0.0.1:0", "--topicd-write-quota", "enforce")
				testcheck.Sleep(10 * time.Second)
				g.publishToBacklogs(want.SNS, "during")
				testcheck.Sleep(10 * time.Second)
				for q, d := range g.process.catalog.SNS().Subscriptions(entry.Subscriptions) {
					if d.Stage != entry.Cut {
						t.Errorf("%s has a backlog and the stage %v, want %v", q.Name, d.Stage, entry.Cut)
					}
				}
				g.stop()

				g = startEmbedded(t, dir)
				g.checkTopics(want.SNS)
				testcheck.Sleep(time.Minute)
				g.checkCursors(want.SNS)
				g.stop()

				g = startEmbedded(t, dir)
				for name := range want.SNS.Deliveries {
					want.SNS.Deliveries[name] = nil
				}
				g.publishToBacklogs(want.SNS, "after")
				g.checkTopics(want.SNS)
			})
		})
	}
}

// lastLoggedStage returns the highest conversion stage in the write-ahead logs of a data directory.
func lastLoggedStage(t *testing.T, dir string) (last entry.Stage) {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	testcheck.Must(t, err)
	for _, name := range logs {
		log, err := os.ReadFile(name)
		testcheck.Must(t, err)
		for stage := last + 1; stage <= entry.Cursor; stage++ {
			if bytes.Contains(log, []byte(`"stage":`+strconv.Itoa(int(stage)))) {
				last = stage
			}
		}
	}
	return last
}

// publishToBacklogs publishes one message to both topics of TestReleasedBacklogs, and adds it to the expected deliveries.
func (g *embeddedGateway) publishToBacklogs(want releasedTopics, label string) {
	g.t.Helper()
	body := `{"n":"` + label + `"}`
	publish := "Action=Publish&Message=" + body + "&TopicArn=arn:aws:sns:us-east-1:000000000000:news"
	g.callSNS(publish)
	g.callSNS(publish + ".fifo&MessageGroupId=group&MessageDeduplicationId=" + label)
	for name, bodies := range want.Deliveries {
		want.Deliveries[name] = append(bodies, body)
	}
}

// checkTopics compares the topics and subscriptions, retries the FIFO publications, and checks that
// each queue gets its publications exactly once.
func (g *embeddedGateway) checkTopics(want releasedTopics) {
	g.t.Helper()
	retries := slices.DeleteFunc(slices.Clone(want.Publications), func(e releasedExchange) bool {
		return !strings.Contains(e.Request, "MessageDeduplicationId")
	})
	for _, e := range slices.Concat(want.Queries, retries) {
		then, now := xmlFields(e.Response), xmlFields(g.callSNS(e.Request))
		maps.DeleteFunc(now, func(key string, _ []string) bool { return then[key] == nil }) // later releases may add fields
		if diff := cmp.Diff(then, now); diff != "" {
			g.t.Errorf("%s (-want +got):\n%s", e.Request, diff)
		}
	}
	g.checkDeliveries(want)
}

// checkNewPublications repeats all publications after their deduplication interval. The stored
// subscriptions must filter and deliver them as before.
func (g *embeddedGateway) checkNewPublications(want releasedTopics) {
	g.t.Helper()
	for _, e := range want.Publications {
		g.callSNS(e.Request)
	}

	repeated := releasedTopics{Deliveries: map[string][]string{}}
	for name, bodies := range want.Deliveries {
		repeated.Deliveries[name] = slices.DeleteFunc(slices.Clone(bodies), func(body string) bool {
			return slices.Contains(want.UnderReplacedFilter, body)
		})
	}
	g.checkDeliveries(repeated)
}

func (g *embeddedGateway) checkDeliveries(want releasedTopics) {
	g.t.Helper()
	for name, bodies := range want.Deliveries {
		var got []string
		for _, m := range g.drainAtLeast(name, len(bodies)) {
			notification := struct{ Message string }{m.Body} // a raw delivery has no such field
			if err := json.Unmarshal([]byte(m.Body), &notification); err != nil {
				g.t.Fatalf("%s delivered %s: %v", name, m.Body, err)
			}
			got = append(got, notification.Message)
		}
		if path.Ext(name) != ".fifo" {
			slices.Sort(got)
			bodies = slices.Sorted(slices.Values(bodies))
		}
		if diff := cmp.Diff(bodies, got); diff != "" {
			g.t.Errorf("publications in %s (-want +got):\n%s", name, diff)
		}
	}
}

// drainAtLeast receives and deletes messages until a queue is empty. It waits for the given number, unless none arrives
// for 20 seconds.
func (g *embeddedGateway) drainAtLeast(name string, count int) (all []delivery) {
	g.t.Helper()
	for len(all) <= 2*count {
		wait := 20
		if len(all) >= count {
			wait = 1
		}
		var out struct {
			Messages []struct{ MessageID, Body, ReceiptHandle string }
		}
		g.call("ReceiveMessage", name, map[string]any{"MaxNumberOfMessages": 10, "WaitTimeSeconds": wait}, &out)
		if len(out.Messages) == 0 {
			break
		}

		var entries []map[string]string
		for i, m := range out.Messages {
			all = append(all, delivery{MessageID: m.MessageID, Body: m.Body})
			entries = append(entries, map[string]string{"Id": strconv.Itoa(i), "ReceiptHandle": m.ReceiptHandle})
		}
		var deleted struct{ Failed []any }
		g.call("DeleteMessageBatch", name, map[string]any{"Entries": entries}, &deleted)
		if len(deleted.Failed) > 0 {
			g.t.Fatalf("deleting from %s: %v", name, deleted.Failed)
		}
	}
	return all
}

func (g *embeddedGateway) callSNS(form string) string {
	g.t.Helper()
	request := httptest.NewRequestWithContext(g.t.Context(), http.MethodPost, "http://localhost/", strings.NewReader(form))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return string(g.serve(form, request))
}

var xmlField = regexp.MustCompile(`<key>([^<]+)</key>\s*<value>([^<]*)<|<(\w+)>([^<]+)</`)

// xmlFields returns the texts of a response by element name or, for map entries, by key.
func xmlFields(response string) map[string][]string {
	fields := map[string][]string{}
	for _, match := range xmlField.FindAllStringSubmatch(response, -1) {
		name := match[1] + match[3]
		fields[name] = append(fields[name], match[2]+match[4])
	}
	delete(fields, "RequestId")
	return fields
}

// checkCursors checks that all subscriptions have been converted, and that each topic has only its own consumer.
func (g *embeddedGateway) checkCursors(want releasedTopics) {
	g.t.Helper()
	entries := g.process.catalog.SNS()
	subscriptions := entries.List(entry.Subscriptions, "", math.MaxInt)
	if len(subscriptions) == 0 && len(want.Deliveries) > 0 {
		g.t.Error("there are no subscriptions")
	}
	for _, q := range subscriptions {
		var topic Ydb_Topic.DescribeTopicResult
		response, err := g.process.conn.Topics().DescribeTopic(g.t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: q.Topic})
		if err := ydb.Operation(response.GetOperation(), err, &topic); err != nil {
			g.t.Fatal(err)
		}
		if _, d, _ := entries.Delivery(q.Name); d.Stage != entry.Cursor || len(topic.GetConsumers()) != 1 {
			g.t.Errorf("%s has the stage %v, and its topic has the consumers %v", q.Name, d.Stage, topic.GetConsumers())
		}
	}
}
