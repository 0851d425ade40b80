package main

import (
	"crypto/md5" //nolint:gosec // SQS prescribes MD5
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/report"
)

// sendServer accepts sends, but can throttle every second one.
func sendServer(t *testing.T, throttles bool) string {
	t.Helper()
	var sends atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := `{"QueueUrl":"http://host/0/q"}`
		if strings.Contains(r.Header.Get("X-Amz-Target"), "SendMessage") {
			response = sendResponse(r)
			if throttles && sends.Add(1)%2 == 0 {
				w.WriteHeader(http.StatusBadRequest)
				response = `{"__type":"RequestThrottled"}`
			}
		}
		_, _ = io.WriteString(w, response) // The client notices a failure.
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func sendResponse(r *http.Request) string {
	var request struct{ MessageBody string }
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		return err.Error()
	}
	return fmt.Sprintf(`{"MD5OfMessageBody":"%x"}`, md5.Sum([]byte(request.MessageBody))) //nolint:gosec // SQS prescribes MD5
}

// storedVerdict reads the verdict of a command from its JSON report.
func storedVerdict(t *testing.T, path string) (result report.Result) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	var one struct{ Verdict report.Result }
	if json.Unmarshal(data, &one) == nil {
		return one.Verdict
	}

	var several []struct {
		Overall report.Result `json:"overall_verdict"`
	}
	if err := json.Unmarshal(data, &several); err != nil {
		t.Fatal(err)
	}
	return several[len(several)-1].Overall
}

func TestFailOnMiss(t *testing.T) {
	for _, tc := range []struct {
		args      string
		throttled bool
		missed    string
		status    int
	}{
		{args: "run --fail-on-miss --p99=1m"},
		{args: "run --fail-on-miss --p99=1ns", missed: "p99", status: exitMiss},
		{args: "run --fail-on-miss", throttled: true, missed: "errors", status: exitMiss},
		{args: "run --p99=1ns", missed: "p99"},
		{args: "scale --partitions=1 --target=1000 --fail-on-miss", throttled: true, missed: "errors", status: exitMiss},
		{args: "scale --partitions=1 --target=1000", throttled: true, missed: "errors"},
		{args: "scale --partitions=1 --rate=1000 --p99=1ns --fail-on-miss", missed: "p99", status: exitMiss},
		{args: "ramp --from=1000 --fail-on-miss", throttled: true, missed: "errors", status: exitMiss},
		{args: "ramp --from=1000", throttled: true, missed: "errors"},
	} {
		t.Run(tc.args, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "report.json")
			page := filepath.Join(t.TempDir(), "report.html")
			args := strings.Fields(tc.args + " --quiet --scenario=send --connections=1 --warmup=0s --messages=3")
			args = append(args, "--endpoint="+sendServer(t, tc.throttled), "--report="+file, "--html="+page)

			var out strings.Builder
			if status := run(t.Context(), args, &out, &out); status != tc.status {
				t.Errorf("status %d, want %d:\n%s", status, tc.status, &out)
			}

			v := storedVerdict(t, file)
			if v.Passed != (tc.missed == "") || (!v.Passed && !slices.Contains(v.Missed, tc.missed)) || len(v.Reasons) == 0 {
				t.Errorf("the verdict is %+v, want the miss %q", v, tc.missed)
			}
			if _, err := os.Stat(page); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestFailureOutranksAMiss(t *testing.T) {
	err := gateFlag{FailOnMiss: true}.gate(&report.Result{}, cli.ErrBroken)
	if !errors.Is(err, cli.ErrBroken) || errors.As(err, new(missError)) {
		t.Errorf("got %v", err)
	}
}

func TestLoadThatEndsInItsWarmUp(t *testing.T) {
	r := &report.Run{Operations: new(report.Operations)}
	bounds{}.judge(r)
	if !slices.Equal(r.Result.Missed, []string{"unmeasured"}) || !strings.Contains(strings.Join(r.Result.Reasons, " "), "--warmup 0s") {
		t.Errorf("the verdict is %+v", r.Result)
	}

	if missed := new(scaleCommand).bounds().missed(r); missed != nil {
		t.Errorf("a comparison without a rate has missed %v", missed)
	}
}
