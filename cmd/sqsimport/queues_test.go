package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
)

func TestEveryPhaseTakesQueuesSideBySide(t *testing.T) {
	t.Parallel()
	from, to := newServer(t, ""), newServer(t, "")
	from.create("dead", nil)
	for i := range 3 {
		from.create(fmt.Sprint("q", i), values{"RedrivePolicy": migrate.RedrivePolicy(signedARN+"dead", 3)})
	}

	// meeting holds the requests with a text until three of them are waiting, one for each queue.
	meeting := func(s *server, texts ...string) *server {
		var waits []func(request string)
		for _, text := range texts {
			alone, join := context.WithTimeout(t.Context(), 10*time.Second)
			t.Cleanup(join)
			var arrived atomic.Int32
			waits = append(waits, func(request string) {
				if !strings.Contains(request, text) || !strings.Contains(request, "/q") {
					return
				}
				if arrived.Add(1) == 3 {
					wantSame(t, "the error of the wait for "+text, alone.Err(), nil)
					join()
				}
				<-alone.Done()
			})
		}
		return s.filtered(func(action, request string) (int, string) {
			for _, wait := range waits {
				wait(action + request)
			}
			return 0, ""
		})
	}

	_, _, err := moveMessages(t.Context(), meeting(from, api.AttrDefinition), meeting(to, "SetQueueAttributes", api.AttrDefinition))
	testcheck.Must(t, err)
}

func TestOldReleasesAreRefused(t *testing.T) {
	t.Parallel()
	current, old := newServer(t, ""), newServer(t, "")
	current.create("q", nil)
	old.create("q", nil)

	withoutFields := old.filtered(func(_, request string) (int, string) {
		if strings.Contains(request, api.AttrDefinition) {
			return http.StatusOK, `{"Attributes":{"YdbDefinition":"{}"}}`
		}
		return 0, ""
	})
	for _, s := range []*server{withoutFields, old.without(api.AttrDefinition), old.without(api.AttrShards)} {
		_, _, err := moveMessages(t.Context(), s, current)
		wantErrorIs(t, err, errOldRelease)
		_, _, err = moveMessages(t.Context(), current, s)
		wantErrorIs(t, err, errOldRelease)
	}
}
