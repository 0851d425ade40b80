package teststack

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/testcheck"
)

// Scraper reads the depth metrics of one gateway.
type Scraper struct {
	t        *testing.T
	registry *prometheus.Registry
}

func NewScraper(t *testing.T, s *Stack, opts gateway.DepthOptions) Scraper {
	t.Helper()
	m := s.Server.NewDepthMetrics(opts)
	t.Cleanup(m.Close)
	registry := prometheus.NewPedanticRegistry()
	testcheck.Must(t, registry.Register(m))
	return Scraper{t, registry}
}

// Scrape returns the values of the gauges.
func (s Scraper) Scrape() map[string]float64 {
	s.t.Helper()
	gauges, _ := s.Gather()
	return gauges
}

// Gather returns the values by the metric's short name and its label values, such as
// "messages orders visible". It fails if the scrape waits.
func (s Scraper) Gather() (gauges, counters map[string]float64) {
	s.t.Helper()
	began := time.Now()
	families, err := s.registry.Gather()
	testcheck.Must(s.t, err)
	if waited := time.Since(began); waited > 0 {
		s.t.Errorf("the scrape waited %s", waited)
	}
	gauges = make(map[string]float64)
	counters = make(map[string]float64)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			key := []string{strings.TrimPrefix(family.GetName(), "sqsgate_queue_")}
			for _, label := range m.GetLabel() {
				key = append(key, label.GetValue())
			}
			if m.GetCounter() != nil {
				counters[strings.Join(key, " ")] = m.GetCounter().GetValue()
			} else {
				gauges[strings.Join(key, " ")] = m.GetGauge().GetValue()
			}
		}
	}
	return gauges, counters
}

// Refreshed scrapes twice, so that the values are those of the present moment.
func (s Scraper) Refreshed() map[string]float64 {
	s.t.Helper()
	synctest.Wait()
	s.Scrape()
	synctest.Wait()
	return s.Scrape()
}

func IsOpen(s *Stack, name string) bool {
	q, _ := s.Catalog.Look(name)
	return s.Consumer.Open(consumer.Spec{Topic: q.Topic, Consumer: q.Consumer, Incarnation: q.Incarnation})
}

func AllDepths() gateway.DepthOptions { return gateway.DepthOptions{MaxQueues: 100} }

func (s *Stack) ViewOf(name string) *admin.Queue {
	s.T.Helper()
	q, err := s.Server.Overview().Describe(s.T.Context(), name)
	testcheck.Must(s.T, err)
	return q
}

// AdminCall sends a request for a path below /api/queues/ to a loopback admin port.
func (s *Stack) AdminCall(o admin.Options, method, path string) *httptest.ResponseRecorder {
	s.T.Helper()
	o.API, o.Local = s.Server.Overview(), true
	h, err := admin.New(o)
	testcheck.Must(s.T, err)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(method, "http://localhost/api/queues/"+path, nil))
	return w
}

func (s *Stack) AdminChange(method, path string, into any) {
	s.T.Helper()
	w := s.AdminCall(admin.Options{}, method, path)
	if w.Code != http.StatusOK {
		s.T.Fatalf("%s %s: status %d: %s", method, path, w.Code, w.Body)
	}
	testcheck.Must(s.T, json.Unmarshal(w.Body.Bytes(), into))
}

// WantEdit follows the pages of an action, and compares the sums of their counts.
func (s *Stack) WantEdit(queue, action string, want admin.EditResult) {
	s.T.Helper()
	var got, page admin.EditResult
	for i := 0; i == 0 || i < 1000 && page.NextPageToken != ""; i++ {
		s.AdminChange(http.MethodPost, queue+"/messages/"+action+"&page_token="+page.NextPageToken+"&skipped_groups="+page.SkippedGroups, &page)
		got.Blocked += page.Blocked
		got.Gone += page.Gone
		got.Matched, got.Changed = got.Matched+page.Matched, got.Changed+page.Changed
		got.InFlight, got.NoSource = got.InFlight+page.InFlight, got.NoSource+page.NoSource
	}
	if got != want {
		s.T.Errorf("%s: got %+v, want %+v", action, got, want)
	}
}

// WithTasks starts a gateway that runs move tasks and replays.
func (f *Fleet) WithTasks(name string) *FleetMember {
	var tasks *movetask.Runner
	f.Configure = func(o *gateway.Options) {
		var err error
		tasks, err = movetask.New(movetask.Options{Catalog: o.Catalog})
		testcheck.Must(f.T, err)
		o.MoveTasks = tasks
	}
	m := f.begin(name)
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- tasks.Run(ctx, m.Server) }()
	f.T.Cleanup(func() {
		stop()
		testcheck.Must(f.T, <-done)
	})
	return m
}

func NewTaskFleet(t *testing.T, names ...string) *Fleet {
	t.Helper()
	f := (&Fleet{T: t, Net: NewNetwork(), Before: func() {}}).Open(nil)
	for _, name := range names {
		f.All = append(f.All, f.WithTasks(name))
	}
	f.Agree()
	return f
}

// AwaitReplay returns the latest replay of a queue once it has ended.
func (s *Stack) AwaitReplay(queue string) admin.Replay {
	s.T.Helper()
	var list admin.ReplayList
	for range 300 {
		testcheck.Sleep(time.Second)
		s.Peek(queue+"/replays", http.StatusOK, &list)
		if list.Replays[0].Status != "RUNNING" && list.Replays[0].Status != "CANCELLING" {
			break
		}
	}
	return list.Replays[0]
}

// Peek gets a path below /api/queues/ from a loopback admin port; into may be nil.
func (s *Stack) Peek(path string, status int, into any) string {
	s.T.Helper()
	h, err := admin.New(admin.Options{API: s.Server.Overview(), Local: true})
	testcheck.Must(s.T, err)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/queues/"+path, nil))
	if w.Code != status {
		s.T.Fatalf("%s: status %d, want %d: %.500s", path, w.Code, status, w.Body)
	}
	if into != nil {
		testcheck.Must(s.T, json.Unmarshal(w.Body.Bytes(), into))
	}
	return w.Body.String()
}

func (s *Stack) PeekMessages(path string) (page admin.MessageList) {
	s.T.Helper()
	s.Peek(path, http.StatusOK, &page)
	return page
}

func GzipRecord(t *testing.T, data []byte) codec.Record {
	t.Helper()
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	testcheck.Must(t, err)
	_, err = w.Write(data)
	testcheck.Must(t, err)
	testcheck.Must(t, w.Close())
	return codec.Record{Codec: codec.Gzip, Data: out.Bytes()}
}

// Preview returns the positions of a selection, in pages of two messages.
func (s *Stack) Preview(queue string, query admin.MessageQuery) []string {
	s.T.Helper()
	var p admin.Preview
	for page, err := range admin.Pages(&admin.Walk{Query: query}, func(q admin.MessageQuery) (*admin.MessageList, error) {
		q.Limit = 2
		return s.Server.Overview().Messages(s.T.Context(), queue, q)
	}) {
		testcheck.Must(s.T, err)
		testcheck.Must(s.T, p.Add(page))
	}
	return p.Positions
}

// WantChange runs a change in pages of one message, and calls afterPage between them.
func (s *Stack) WantChange(queue string, c admin.Change, afterPage func(), want admin.Tally) {
	s.T.Helper()
	for _, err := range c.Pages(func(e admin.Edit) (*admin.EditResult, error) {
		e.Limit = 1
		return s.Server.Overview().EditMessages(s.T.Context(), queue, e)
	}) {
		testcheck.Must(s.T, err)
		afterPage()
	}
	if c.Tally != want {
		s.T.Errorf("%s: got %+v, want %+v", c.Action, c.Tally, want)
	}
}

// PreviewReplay follows the pages of a preview, and returns the last one.
func (s *Stack) PreviewReplay(queue, query string) admin.ReplayPreview {
	s.T.Helper()
	var page admin.ReplayPreview
	s.AdminChange(http.MethodGet, queue+"/replay-preview?"+query, &page)
	for i := 0; i < 100 && page.NextPageToken != ""; i++ {
		s.AdminChange(http.MethodGet, queue+"/replay-preview?"+query+"&page_token="+page.NextPageToken, &page)
	}
	return page
}

// Search follows the pages of a query, and returns the bodies and how many messages were read.
func (s *Stack) Search(queue, query string) (bodies []string, scanned int64) {
	s.T.Helper()
	token := ""
	for range 1000 {
		page := s.PeekMessages(queue + "/messages?" + query + "&page_token=" + token)
		for _, m := range page.Messages {
			bodies = append(bodies, m.Body.Text)
		}
		scanned += page.Scanned
		token = page.NextPageToken
		if token == "" {
			return bodies, scanned
		}
	}
	s.T.Fatalf("the search %s does not end", query)
	return nil, 0
}

func (s *Stack) WantFound(queue, query string, want ...string) {
	s.T.Helper()
	if got, _ := s.Search(queue, query); !slices.Equal(got, want) {
		s.T.Errorf("%s at %s: (-want +got):\n%s", query, queue, cmp.Diff(want, got))
	}
}

// Numbered returns records with the bodies "m<from>" to "m<to-1>", padded to a size.
func Numbered(from, to, size int) (records []codec.Record) {
	for i := from; i < to; i++ {
		body := fmt.Sprint("m", i)
		records = append(records, codec.Record{Codec: codec.Raw, Data: []byte(body + strings.Repeat(" ", max(0, size-len(body))))})
	}
	return records
}

// AdminPort serves the admin port of a stack over real HTTP.
func AdminPort(t *testing.T, s *Stack) *httptest.Server {
	t.Helper()
	h, err := admin.New(admin.Options{API: s.Server.Overview()})
	testcheck.Must(t, err)
	web := httptest.NewServer(h)
	t.Cleanup(web.Close)
	return web
}

// DirectAdmin returns a client of the admin port that works in virtual time.
func DirectAdmin(t *testing.T, s *Stack) *http.Client {
	t.Helper()
	h, err := admin.New(admin.Options{API: s.Server.Overview()})
	testcheck.Must(t, err)
	return &http.Client{Transport: Direct{h}}
}

// DescribeDirectly gets one queue with a client from directAdmin.
func DescribeDirectly(t *testing.T, client *http.Client, name string) (q admin.Queue) {
	t.Helper()
	Fetch(t, client, "http://127.0.0.1/api/queues/"+name, http.StatusOK, &q)
	return q
}

// Fetch gets a path of the admin port; into may be nil.
func Fetch(t *testing.T, client *http.Client, url string, status int, into any) []byte {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	testcheck.Must(t, err)
	res, err := client.Do(r)
	testcheck.Must(t, err)
	body, err := io.ReadAll(res.Body)
	testcheck.Must(t, err)
	testcheck.Must(t, res.Body.Close())
	if res.StatusCode != status || res.Header.Get("Content-Type") != "application/json" {
		t.Fatalf("%s: status %d, %s, want %d: %s", url, res.StatusCode, res.Header.Get("Content-Type"), status, body)
	}
	if into != nil {
		testcheck.Must(t, json.Unmarshal(body, into))
	}
	return body
}

// DescribeQueue gets one queue from the admin port.
func DescribeQueue(t *testing.T, web *httptest.Server, name string) (q admin.Queue) {
	t.Helper()
	Fetch(t, web.Client(), web.URL+"/api/queues/"+name, http.StatusOK, &q)
	return q
}
