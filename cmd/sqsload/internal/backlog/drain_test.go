package backlog

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/internal/retry"
)

const (
	testMessages  = 45
	testTimeLimit = time.Minute
)

func fillAndDrain(t *testing.T, f *fake, o Options) Result {
	t.Helper()
	o.Endpoint = f.start(t)
	o.Messages = testMessages
	o.TimeLimit = testTimeLimit
	q, err := Fill(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	result, err := q.Drain(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// replacing returns a hook that replaces the body of message 7.
func replacing(with string) func(string) string {
	return func(body string) string {
		if strings.HasPrefix(body, "7/") {
			return with
		}
		return body
	}
}

func TestDrain(t *testing.T) {
	const retried = time.Second + RetryDelay
	for name, c := range map[string]struct {
		fake    *fake
		options Options
		elapsed time.Duration
		errors  int64
		want    ledger.Result
	}{
		"one in twenty is redelivered": {fake: &fake{}, elapsed: retried, want: ledger.Result{Received: 45, Again: 3}},
		"all are dead-lettered": {
			fake: &fake{}, options: Options{DeadLetters: true}, elapsed: retried, want: ledger.Result{Received: 45, DeadLettered: 45},
		},
		"a stall ends at the time limit": {fake: &fake{stalled: true}, elapsed: testTimeLimit, errors: workers, want: ledger.Result{Missing: 45}},
		"a message is lost":              {fake: &fake{store: replacing("")}, elapsed: testTimeLimit, want: ledger.Result{Received: 44, Again: 3, Lost: 1}},
		"a message is corrupt":           {fake: &fake{store: replacing("7/x")}, elapsed: retried, want: ledger.Result{Received: 45, Again: 3, Corrupt: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := fillAndDrain(t, c.fake, c.options)
				c.want.Sent = testMessages
				c.want.Deleted = got.Ledger.Deleted // the end of the drain may interrupt the last deletes
				if got.Ledger != c.want || got.Elapsed != c.elapsed || got.Errors != c.errors {
					t.Errorf("got %+v, want %+v after %s with %d errors", got, c.want, c.elapsed, c.errors)
				}
			})
		})
	}
}

func TestSearchFollowsPagesAndStartsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tokens []string
		search := func(ctx context.Context, _, _, token string) (int64, string, error) {
			tokens = append(tokens, token)
			if !retry.Wait(ctx, 1500*time.Millisecond, nil) {
				return 0, "", ctx.Err()
			}
			if token == "" {
				return 10, "second", nil
			}
			return 1, "", nil
		}
		got := fillAndDrain(t, &fake{}, Options{Search: search})
		if pages := strings.Join(tokens, ","); pages != ",second,,second" || got.Searched != 21 || got.Errors != 0 {
			t.Errorf("requested the pages %q, and got %+v", pages, got)
		}
	})
}
