package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
)

// laggingCount is the HTTP client of a queue that has a count of 1 until some time.
type laggingCount struct {
	attribute string
	until     time.Time
}

func (c laggingCount) Do(*http.Request) (*http.Response, error) {
	count := 0
	if time.Now().Before(c.until) {
		count = 1
	}

	response := httptest.NewRecorder()
	_, err := fmt.Fprintf(response, `{"Attributes":{%q:"%d"}}`, c.attribute, count)
	return response.Result(), err
}

func TestCountsGetAMinuteToSettle(t *testing.T) {
	for name, c := range map[string]struct {
		lag, interrupt, took time.Duration
		restored             int
		err                  error
	}{
		"short lag":     {lag: 10 * time.Second, interrupt: time.Hour, took: 10 * time.Second, restored: 3},
		"longest lag":   {lag: time.Minute, interrupt: time.Hour, took: time.Minute, restored: 3},
		"messages stay": {lag: time.Hour, interrupt: time.Hour, took: time.Minute, err: errStillCounted},
		"interrupted":   {lag: time.Minute, interrupt: 5 * time.Second, took: 5 * time.Second, err: errStillCounted},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			restored := 0
			restore := func() error {
				restored++
				return nil
			}

			var moves []*move
			for _, count := range []string{api.AttrVisible, api.AttrNotVisible, api.AttrDelayed} {
				client := sqs.New(sqs.Options{BaseEndpoint: new("http://127.0.0.1"), HTTPClient: laggingCount{count, start.Add(c.lag)}})
				source := &endpoint{Client: client, urls: map[string]*string{"q": new("q")}}
				all := &migration{source: source, progress: newProgress(io.Discard)}
				moves = append(moves, &move{migration: all, name: "q", backlog: new(backlog), restoreCount: restore, err: errStillCounted})
			}
			ctx, interrupt := context.WithCancel(t.Context())
			defer time.AfterFunc(c.interrupt, interrupt).Stop()

			confirmAll(ctx, moves)
			err := errors.Join(moves[0].err, moves[1].err, moves[2].err)
			if took := time.Since(start); !errors.Is(err, c.err) || took != c.took || restored != c.restored {
				t.Errorf("%s: got %v after %v, with %d counts restored; want %+v", name, err, took, restored, c)
			}
		})
	}
}

func TestLaggingCountDoesNotFailAMove(t *testing.T) {
	from := newStub(t, &stubQueue{path: "/q", messages: []object{stubMessage("m1", nil)}, staleCounts: 1})
	to := newServer(t, "")

	_, _, err := moveMessages(t.Context(), from.server, to)
	testcheck.Must(t, err)
	to.wantBodies("q", "m1")
}

func TestFailedDeletesAreRetried(t *testing.T) {
	for deleted, failures := range map[string]map[string]int{"m2 m1 m3": {"m1": 1, "m3": 1}, "m2 m3": {"m1": 100, "m3": 1}} {
		lasting := failures["m1"] > 1
		messages := []object{stubMessage("m1", nil), stubMessage("m2", nil), stubMessage("m3", nil)}
		from := newStub(t, &stubQueue{path: "/q", messages: messages, failedDeletes: failures})

		_, _, err := moveMessages(t.Context(), from.server, newServer(t, ""))
		if lasting {
			wantError(t, err, "could not be deleted at the source")
		} else {
			testcheck.Must(t, err)
		}
		if got := from.deletedBodies(); got != deleted {
			t.Errorf("deleted %q, want %q", got, deleted)
		}
	}
}
