package teststack

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway/depth"
	"sqsgate/internal/testing/testcheck"
)

// Scraper reads the queue metrics of one gateway. It needs virtual time.
type Scraper struct {
	t        *testing.T
	registry *prometheus.Registry
}

// NewScraper starts exporting the queue metrics of a stack.
func NewScraper(t *testing.T, s *Stack, opts depth.Options) Scraper {
	t.Helper()
	m := s.Server.NewDepthMetrics(opts)
	t.Cleanup(m.Close)
	registry := prometheus.NewPedanticRegistry()
	testcheck.Must(t, registry.Register(m))
	return Scraper{t, registry}
}

// AllQueues returns options for [NewScraper] that cover every queue of an ordinary test.
func AllQueues() depth.Options { return depth.Options{MaxQueues: 100} }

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
			key := []string{strings.TrimPrefix(strings.TrimPrefix(family.GetName(), "sqsgate_"), "queue_")}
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

// Scrape returns the values of the gauges.
func (s Scraper) Scrape() map[string]float64 {
	s.t.Helper()
	gauges, _ := s.Gather()
	return gauges
}

// Refreshed scrapes twice, so that the values are those of the present moment.
func (s Scraper) Refreshed() map[string]float64 {
	s.t.Helper()
	synctest.Wait()
	s.Scrape()
	synctest.Wait()
	return s.Scrape()
}
