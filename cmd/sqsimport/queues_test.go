package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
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

func TestEarlierReleasesGetNotesAboutWhatTheyDoNotReport(t *testing.T) {
	t.Parallel()
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q", nil)

	address, err := url.Parse(from.url)
	testcheck.Must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(address)
	proxy.ModifyResponse = func(r *http.Response) error {
		r.Header.Del(api.ListHeader)
		return nil
	}
	web := httptest.NewServer(proxy)
	t.Cleanup(web.Close)

	withoutFields := to.filtered(func(_, request string) (int, string) {
		if strings.Contains(request, api.AttrDefinition) {
			return http.StatusOK, `{"Attributes":{"YdbDefinition":"{}"}}`
		}
		return 0, ""
	})
	for _, target := range []*server{withoutFields, to.without(api.AttrDefinition)} {
		_, notes, err := moveMessages(t.Context(), &server{url: web.URL}, target)
		testcheck.Must(t, err)
		wantSame(t, "whether the list is noted", strings.Contains(notes, "whether its lists are complete"), true)
		wantSame(t, "whether the store is noted", strings.Contains(notes, "does not report --in-memory"), true)
	}

	_, notes, err := moveMessages(t.Context(), from, to)
	if err != nil || strings.Contains(notes, "does not report") {
		t.Errorf("got the error %v and the notes %q, want neither", err, notes)
	}
}
