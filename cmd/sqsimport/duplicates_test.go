package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/internal/testing/testcheck"
)

// badLink replaces the responses to the first requests of one kind. A status of 0 breaks the connection instead.
type badLink struct {
	*side
	action string // a prefix
	stores bool   // the gateway gets the request
	status int
	body   string
	left   *atomic.Int64
}

func (l badLink) Do(r *http.Request) (*http.Response, error) {
	if !strings.HasPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS."+l.action) || l.left.Add(-1) < 0 {
		return l.side.Do(r)
	}
	if l.stores {
		response, err := l.side.Do(r)
		if err != nil {
			return nil, err
		}
		_ = response.Body.Close() // The response is lost.
	}
	if l.status == 0 {
		return nil, syscall.ECONNRESET
	}
	return &http.Response{StatusCode: l.status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(l.body))}, nil
}

// moveThrough moves the queue while the link fails the given number of requests.
func (p *pair) moveThrough(t *testing.T, link badLink, failures int64) (notes string, err error) {
	link.left = new(atomic.Int64)
	link.left.Store(failures)
	through := func(s *side) *endpoint {
		link.side = s
		e := s.endpoint(p.queue)
		e.Client = sqs.New(e.Options(), func(o *sqs.Options) { o.HTTPClient = link })
		return e
	}

	plan := new(migrate.Plan)
	plan.Add(p.queue, nil, nil)
	var out strings.Builder
	err = moveAll(t.Context(), plan, through(p.from), through(p.to), false, &out)
	return out.String(), err
}

func TestPossibleDuplicatesAreCounted(t *testing.T) {
	entries := func(code string, senderFault bool) string {
		return fmt.Sprintf(`{"Failed":[{"Id":"0","Code":%[1]q,"SenderFault":%[2]t},{"Id":"1","Code":%[1]q,"SenderFault":%[2]t}]}`, code, senderFault)
	}
	for name, c := range map[string]struct {
		link     badLink
		messages int
	}{
		"broken batch":       {badLink{stores: true}, 7},
		"broken single send": {badLink{stores: true}, 1},
		"unavailable":        {badLink{stores: true, status: 503, body: `{"__type":"ServiceUnavailable"}`}, 3},
		"internal error":     {badLink{stores: true, status: 500, body: `{"__type":"InternalFailure"}`}, 1},
		"proxy's timeout":    {badLink{stores: true, status: 504, body: "<html>"}, 3},
		"cut response":       {badLink{stores: true, status: 200, body: `{"Successful":[`}, 3},
		"failed entries":     {badLink{stores: true, status: 200, body: entries("ServiceUnavailable", false)}, 2},
		"missing entries":    {badLink{stores: true, status: 200, body: `{}`}, 2},

		"throttled batch":       {badLink{status: 400, body: `{"__type":"RequestThrottled"}`}, 3},
		"throttled single send": {badLink{status: 400, body: `{"__type":"RequestThrottled"}`}, 1},
		"throttled entries":     {badLink{status: 200, body: entries("RequestThrottled", false)}, 2},
		"rejected entries":      {badLink{status: 200, body: entries("InvalidParameterValue", true)}, 2},
	} {
		for _, queue := range []string{"q", fifoQueue} {
			t.Run(name+"/"+queue, func(t *testing.T) {
				inPair(t, queue, func(t *testing.T, p *pair) {
					p.fill(c.messages, 0)
					c.link.action = "SendMessage"
					notes, err := p.moveThrough(t, c.link, 1)
					testcheck.Must(t, err)

					duplicates := len(p.arrived()) - c.messages
					wantSame(t, "that there are duplicates", duplicates > 0, c.link.stores && queue != fifoQueue)
					wantSame(t, "that the notes warn", strings.Contains(notes, "twice"), duplicates > 0)
					if duplicates > 0 {
						wantNotes(t, notes, fmt.Sprintf("q: up to %d messages may have arrived twice", duplicates))
					}
				})
			})
		}
	}
}

func TestFailedMoveCountsTheDuplicatesOfTheNextRun(t *testing.T) {
	for want, c := range map[string]struct {
		link     badLink
		messages int
	}{
		"up to 1 messages may have arrived twice, or will in the next run": {badLink{action: "SendMessage", stores: true}, 1},
		"up to 4 messages can arrive twice in the next run":                {badLink{action: "DeleteMessage"}, 4},
	} {
		inPair(t, "q", func(t *testing.T, p *pair) {
			p.fill(c.messages, 0)
			notes, err := p.moveThrough(t, c.link, 100)
			if !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("got the error %v, want that of the connection", err)
			}
			wantNotes(t, notes, want)
		})
	}
}
