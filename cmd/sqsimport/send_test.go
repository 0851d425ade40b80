package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// side is a whole gateway in virtual time, and the HTTP client that reaches it.
type side struct {
	*teststack.Stack
	// earlier makes it ignore the migration header, as the gateways of earlier releases do.
	earlier bool
	// intercept, if set, can write the response instead of the gateway. It reports whether it has.
	intercept func(action string, w http.ResponseWriter) bool

	mu    sync.Mutex
	calls map[string]int
}

func (s *side) Do(r *http.Request) (*http.Response, error) {
	action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")
	s.mu.Lock()
	s.calls[action]++
	s.mu.Unlock()

	if s.earlier {
		r.Header.Del(api.MigrationHeader)
	}
	if w := httptest.NewRecorder(); s.intercept != nil && s.intercept(action, w) {
		return w.Result(), nil
	}
	return s.Client.Do(r)
}

func (s *side) endpoint(queue string) *endpoint {
	e := newEndpoint(aws.Config{Credentials: placeholderCredentials()}, s.URL)
	e.Client = sqs.New(e.Options(), func(o *sqs.Options) { o.HTTPClient = s })
	e.kind = sqsgateServer
	e.urls[queue] = new(s.QueueURL(queue))
	return e
}

// pair is a queue on a source and a target.
type pair struct {
	from, to *side
	queue    string
}

func newPair(t *testing.T, queue string, source, target teststack.Options) *pair {
	p := &pair{queue: queue}
	p.from = &side{Stack: teststack.New(t, source), calls: map[string]int{}}
	p.to = &side{Stack: teststack.New(t, target), calls: map[string]int{}}

	attributes := object{}
	if strings.HasSuffix(queue, ".fifo") {
		attributes["FifoQueue"] = "true"
	}
	p.from.CreateQueue(queue, attributes)
	p.to.CreateQueue(queue, attributes)
	return p
}

// inPair runs a test on two gateways with default settings.
func inPair(t *testing.T, queue string, test func(t *testing.T, p *pair)) {
	synctest.Test(t, func(t *testing.T) { test(t, newPair(t, queue, teststack.Options{}, teststack.Options{})) })
}

// write writes records to the source with the Topic API.
func (p *pair) write(records ...codec.Record) {
	p.from.WriteRecords(p.from.CatalogEntry(p.queue).Topic, 0, "writer", records...)
}

// fill writes numbered messages of one group, each followed by padding, and returns their bodies.
func (p *pair) fill(count, padding int) (bodies []string) {
	var records []codec.Record
	for i := range count {
		bodies = append(bodies, fmt.Sprintf("%05d%s", i, strings.Repeat(" ", padding)))
		records = append(records, teststack.TextRecord(bodies[i], "__key", "g"))
	}
	p.write(records...)
	return bodies
}

func (p *pair) move(t *testing.T) (notes string, err error) {
	plan := new(migrate.Plan)
	plan.Add(p.queue, nil, nil)

	var out bytes.Buffer
	err = moveAll(t.Context(), plan, p.from.endpoint(p.queue), p.to.endpoint(p.queue), false, &out)
	return out.String(), err
}

// arrived drains the target. It sorts the bodies of a standard queue.
func (p *pair) arrived() []string {
	bodies := p.to.Drain(p.to.QueueURL(p.queue))
	if !strings.HasSuffix(p.queue, ".fifo") {
		slices.Sort(bodies)
	}
	return bodies
}

func (p *pair) limitSize(bytes string) {
	p.to.Call("SetQueueAttributes", teststack.SetAttributesParams(p.queue, object{"MaximumMessageSize": bytes}))
}

// inGroup returns a record whose group is the first letter of its body, with numbered headers.
func inGroup(body string, headers int, more ...string) codec.Record {
	metadata := append([]string{"__key", body[:1]}, more...)
	for i := range headers {
		metadata = append(metadata, fmt.Sprint("h", i), "v")
	}
	return teststack.TextRecord(body, metadata...)
}

func TestMessagesAreSentInBatches(t *testing.T) {
	for _, queue := range []string{"q", fifoQueue} {
		for padding, want := range map[int][2]int{0: {4, 0}, 30 << 10: {20, 0}, 200 << 10: {0, 40}} {
			inPair(t, queue, func(t *testing.T, p *pair) {
				bodies := p.fill(40, padding)
				_, err := p.move(t)
				testcheck.Must(t, err)

				if !slices.Equal(p.arrived(), bodies) {
					t.Errorf("%s, %d bytes: the target has other messages than the source had", queue, padding)
				}
				wantSame(t, "the batches and the single sends", [2]int{p.to.calls["SendMessageBatch"], p.to.calls["SendMessage"]}, want)
			})
		}
	}
}

func TestNoMessageOvertakesARejectedOne(t *testing.T) {
	large := strings.Repeat("x", 1500)
	for name, c := range map[string]struct {
		rejected codec.Record
		prepare  func(p *pair)
	}{
		"too large":     {inGroup("a2"+large, 0), func(p *pair) { p.limitSize("1024") }},
		"large headers": {inGroup("a2", 0, "h", large), func(p *pair) { p.limitSize("1024") }},
		"binary":        {inGroup("a2\xff", 0), func(*pair) {}},
		"empty":         {teststack.TextRecord("", "__key", "a"), func(*pair) {}},
		"101 headers":   {inGroup("a2", api.MaxMigratedAttributes+1), func(*pair) {}},
		"11 headers":    {inGroup("a2", 11), func(p *pair) { p.to.earlier = true }},
		"needs an envelope": {inGroup("a2", 0, "h", strings.Repeat("x", 4050)), func(p *pair) {
			p.to.LimitCodecs(p.to.CatalogEntry(p.queue).Topic, codec.Raw)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inPair(t, fifoQueue, func(t *testing.T, p *pair) {
				c.prepare(p)
				p.write(inGroup("a0", 0), inGroup("a1", 0), c.rejected, inGroup("a3", 0), inGroup("a4", 0), inGroup("b0", 0), inGroup("b1", 0))

				_, err := p.move(t)
				wantError(t, err, "remove it with sqsgate messages delete")
				wantSame(t, "the target's messages", slices.Sorted(slices.Values(p.arrived())), []string{"a0", "a1", "b0", "b1"})
				p.from.WantVisible(p.from.QueueURL(p.queue), 3)
			})
		})
	}
}

func TestOvertakingAfterAChangeOfTheTargetIsReported(t *testing.T) {
	inPair(t, fifoQueue, func(t *testing.T, p *pair) {
		p.write(inGroup("a0"+strings.Repeat("x", 1500), 0), inGroup("a1", 0))
		p.to.intercept = func(action string, _ http.ResponseWriter) bool {
			if isSend(action) {
				p.limitSize("1024")
			}
			return false
		}

		_, err := p.move(t)
		wantErrorIs(t, err, errOvertaken)
		p.from.WantVisible(p.from.QueueURL(p.queue), 1)
	})
}

func TestOnlyConfirmedEntriesAreDeleted(t *testing.T) {
	for name, response := range map[string]string{
		"failed":  `{"Failed":[{"Id":"0","Code":"ServiceUnavailable"},{"Id":"1","Code":"RequestThrottled"}]}`,
		"missing": `{}`,
		"unknown": `{"Successful":[{"Id":"7"}]}`,
	} {
		t.Run(name, func(t *testing.T) {
			inPair(t, "q", func(t *testing.T, p *pair) {
				bodies := p.fill(2, 0)
				p.to.intercept = func(action string, w http.ResponseWriter) bool {
					_, _ = io.WriteString(w, response) // a recorder does not fail
					return action == "SendMessageBatch"
				}

				_, err := p.move(t)
				testcheck.Must(t, err)
				wantSame(t, "the target's messages", p.arrived(), bodies)
			})
		})
	}
}

func TestThrottledTargetGetsEveryMessageOnce(t *testing.T) {
	for name, c := range map[string]struct {
		queue          string
		target         teststack.Options
		count, padding int
	}{
		"write speed":  {"q", teststack.WithQuotas(0), 400, 30 << 10},
		"message rate": {fifoQueue, teststack.Options{Pool: teststack.FIFORate(20)}, 200, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, c.queue, teststack.Options{}, c.target)
				bodies := p.fill(c.count, c.padding)

				_, err := p.move(t)
				testcheck.Must(t, err)
				if got := p.arrived(); !slices.Equal(got, bodies) {
					t.Errorf("the target has %d messages, want the source's %d in order", len(got), len(bodies))
				}
			})
		})
	}
}

func TestMoreThanTenHeadersAreMoved(t *testing.T) {
	for _, queue := range []string{"q", fifoQueue} {
		inPair(t, queue, func(t *testing.T, p *pair) {
			want := map[string]int{"a0": 11, "a1": 12, "a2": 10, "a3": api.MaxMigratedAttributes}
			p.write(inGroup("a0", 11), inGroup("a1", 12), inGroup("a2", 10), inGroup("a3", api.MaxMigratedAttributes))

			notes, err := p.move(t)
			if err != nil || strings.Contains(notes, "header") {
				t.Fatalf("got the error %v and the notes:\n%s", err, notes)
			}

			got := map[string]int{}
			for _, m := range p.to.Receive(p.to.QueueURL(queue), object{"MaxNumberOfMessages": 10, "MessageAttributeNames": []string{"All"}}) {
				got[teststack.Text(m["Body"])] = len(teststack.Nested(m, "MessageAttributes"))
			}
			wantSame(t, "the attributes of each message", got, want)
		})
	}
}

func TestMovedHeadersStayHeaders(t *testing.T) {
	numbers := codec.Message{Body: []byte("a1"), GroupID: "a", DelaySeconds: -1}
	for i := range 11 {
		numbers.Attributes = append(numbers.Attributes, codec.Attribute{Name: fmt.Sprint("n", i), DataType: "Number", Value: []byte("1")})
	}
	typed, err := codec.Encode(&numbers)
	testcheck.Must(t, err)

	for _, queue := range []string{"q", fifoQueue} {
		inPair(t, queue, func(t *testing.T, p *pair) {
			p.write(inGroup("a0", 12), typed, inGroup("a2", 12, "large", strings.Repeat("x", 4000)))
			_, err := p.move(t)
			testcheck.Must(t, err)

			got := map[string][2]int{}
			for _, stored := range p.to.ReadRecords(p.to.CatalogEntry(queue).Topic, 0) {
				r := codec.Record{Codec: stored.Codec, Data: stored.Data}
				for _, item := range stored.Metadata {
					r.Metadata = append(r.Metadata, codec.Item{Key: item.GetKey(), Value: item.GetValue()})
				}
				m, headers, _ := codec.Encodings{}.DecodeApart(r)
				got[string(m.Body)] = [2]int{len(m.Attributes), len(headers)}
			}
			// A raw SNS delivery rejects more than ten regular attributes, but only those can have a data type.
			wantSame(t, "the regular attributes and the headers", got, map[string][2]int{"a0": {10, 2}, "a1": {11, 0}, "a2": {10, 3}})
		})
	}
}

func TestOmittedHeadersAreNamed(t *testing.T) {
	withoutHeaders := teststack.Options{Gateway: func(o *gateway.Options) { o.Encodings.OmitHeaders = true }}
	forbidden := []string{`"" is left out of 1`, `"a,b%\x1b" is left out of 1`, `"app:tenant" is left out of 2`, `"empty" is left out of 1`}
	for name, c := range map[string]struct {
		source  teststack.Options
		earlier bool
		want    []string
	}{
		"default":         {want: append(forbidden, `"twice" is left out of 1`)},
		"headers are off": {source: withoutHeaders, want: append(forbidden, `"h0" is left out of 2`, `"twice" is left out of 1`)},
		"earlier release": {earlier: true, want: []string{"does not name them"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, "q", c.source, teststack.Options{})
				p.from.earlier = c.earlier
				p.write(
					inGroup("a0", 1, "app:tenant", "acme", "app:tenant", "acme", "empty", ""),
					inGroup("a1", 1, "app:tenant", "acme", "twice", "1", "twice", "2", "a,b%\x1b", "v", "", "v"),
				)

				notes, err := p.move(t)
				testcheck.Must(t, err)
				wantNotes(t, notes, c.want...)
				wantSame(t, "the notes on headers", strings.Count(notes, " header"), len(c.want))
			})
		})
	}
}
