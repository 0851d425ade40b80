//go:build e2e

package e2e

import (
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// This file makes the requests of TestLookingHarmsNoOtherApplication. It reads the tables of actions and routes from
// the server's source, so that a new row is tested too.

// tableRows returns the first group of each match in the files that a glob below the gateway's directory selects.
func tableRows(t *testing.T, glob, pattern string) (rows []string) {
	t.Helper()
	row := regexp.MustCompile(pattern)
	for _, file := range succeed(filepath.Glob("../gateway/" + glob))(t) {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, match := range row.FindAllStringSubmatch(string(succeed(os.ReadFile(file))(t)), -1) {
			rows = append(rows, match[1])
		}
	}

	if len(rows) == 0 {
		t.Fatalf("%s has no match for %s", glob, pattern)
	}
	return rows
}

// callReadOnlyActions calls the SQS and SNS actions that get or list something.
func callReadOnlyActions(t *testing.T, d *Deployment, unread int) {
	t.Helper()
	q := existingQueue(t, d, lookedQueue)
	topic := createSNSTopic(t, d.SNS(t), "events.fifo", nil)
	subscription := topic.subscribe(q, nil)

	for file, parameters := range map[string]url.Values{
		"routes.go": {
			"Version": {"2012-11-05"}, "QueueName": {lookedQueue}, "QueueUrl": {*q.URL}, "AttributeName.1": {"All"},
			"SourceArn": {q.Attributes()["QueueArn"]},
		},
		"sns_routes.go": {"Version": {"2010-03-31"}, "TopicArn": {*topic.ARN}, "ResourceArn": {*topic.ARN}, "SubscriptionArn": {*subscription}},
	} {
		for _, action := range tableRows(t, file, `"((?:Get|List)\w+)":`) {
			parameters.Set("Action", action)
			wantServed(t, d.Endpoint()+"/?"+parameters.Encode())
		}
	}

	if got := q.Counts(); got != [3]string{strconv.Itoa(unread), "0", "0"} {
		t.Errorf("the counts are %v, want all %d unread messages, because none has expired", got, unread)
	}
}

// getEveryRoute gets the admin routes, the metrics and the console's pages from each gateway.
func getEveryRoute(t *testing.T, d *Deployment) {
	t.Helper()
	routes := []string{"/healthz", "/readyz", "/api/queues?depth=true"}
	for _, row := range tableRows(t, "admin/*.go", `\br\.Handle(?:Func)?\(((?:queue\+)?".*)`) {
		if !strings.Contains(row, "MethodPost") && !strings.Contains(row, "MethodDelete") {
			row = strings.Replace(row, `queue+"`, `"/api/queues/{name}`, 1)
			routes = append(routes, strings.Split(row, `"`)[1])
		}
	}
	routes = append(routes, tableRows(t, "console/console.go", `mux\.Handle(?:Func)?\("(?:GET )?([^"]+)"`)...)
	for _, tab := range tableRows(t, "console/*.go", `"(/[\w-]+)": +c\.\w+View`) {
		routes = append(routes, "/ui/queues/{name}"+tab)
	}

	for _, admin := range d.admins() {
		for _, route := range routes {
			for _, path := range pathsOfRoute(t, route) {
				wantServed(t, "http://"+admin+path)
			}
		}
	}
}

var routeVariable = regexp.MustCompile(`\{([\w$]+):?([^}]*)\}`)

// pathsOfRoute replaces the variables of a route, and adds a selection if it needs one.
func pathsOfRoute(t *testing.T, route string) (paths []string) {
	t.Helper()
	match := routeVariable.FindStringSubmatch(route)
	if match == nil {
		if strings.HasSuffix(route, "/replay-preview") || strings.HasSuffix(route, "/messages/replay") {
			route += "?since=1h"
		}
		return []string{route}
	}

	values := map[string]string{
		"$":         "",
		"name":      lookedQueue,
		"list":      match[2],
		"partition": "0",
		"offset":    strconv.Itoa(lookedMessages - 1),
		"change":    "delete|redrive|release",
	}
	if strings.Contains(route, "/topics/") {
		values["name"] = "events.fifo"
	}
	alternatives, known := values[match[1]]
	if !known {
		t.Fatalf("the test has no value for %s of the route %s", match[0], route)
	}

	for value := range strings.SplitSeq(alternatives, "|") {
		paths = append(paths, pathsOfRoute(t, strings.Replace(route, match[0], value, 1))...)
	}
	return paths
}

func wantServed(t *testing.T, address string) {
	t.Helper()
	request := succeed(http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody))(t)
	client := http.Client{Timeout: time.Minute}
	response, err := client.Do(request)
	testcheck.Must(t, err)
	defer func() { _ = response.Body.Close() }() // It was only read.

	body := succeed(io.ReadAll(response.Body))(t)
	want := http.StatusOK
	if strings.HasSuffix(address, "/ui/session") { // It responds only with a header.
		want = http.StatusNoContent
	}
	if response.StatusCode != want {
		t.Errorf("GET %s: %s: %s", address, response.Status, abbreviate(string(body)))
	}
}
