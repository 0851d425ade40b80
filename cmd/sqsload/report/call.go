package report

import (
	"errors"
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Call is one kind of call. Latencies are of answered calls, receives that
// found nothing left out.
type Call struct {
	Calls             int64   `json:"calls"`
	Messages          int64   `json:"messages"`
	CallsPerSecond    float64 `json:"calls_per_second"`
	MessagesPerSecond float64 `json:"messages_per_second"`
	MeanMS            float64 `json:"mean_ms"`
	P50MS             float64 `json:"p50_ms"`
	P90MS             float64 `json:"p90_ms"`
	P99MS             float64 `json:"p99_ms"`
	P999MS            float64 `json:"p999_ms"`
	MaxMS             float64 `json:"max_ms"`

	Distribution []Quantile `json:"distribution,omitempty"`
	// Histogram holds every latency in microseconds, in the compressed form V2 of HdrHistogram: reports
	// are joined by it.
	Histogram string `json:"histogram,omitempty"`
}

// Quantile is the latency that a share of the calls did not exceed.
type Quantile struct {
	Percent float64 `json:"percent"`
	MS      float64 `json:"ms"`
}

// NewCall makes the figures of calls in a time. Latencies are microseconds.
func NewCall(calls, messages int64, in time.Duration, latency *hdrhistogram.Histogram) Call {
	c := Call{
		Calls:             calls,
		Messages:          messages,
		CallsPerSecond:    Rate(calls, in),
		MessagesPerSecond: Rate(messages, in),
		MeanMS:            latency.Mean() / 1000,
		P50MS:             quantile(latency, 50),
		P90MS:             quantile(latency, 90),
		P99MS:             quantile(latency, 99),
		P999MS:            quantile(latency, 99.9),
		MaxMS:             float64(latency.Max()) / 1000,
	}
	for _, b := range latency.CumulativeDistributionWithTicks(3) { // more points towards the slowest
		c.Distribution = append(c.Distribution, Quantile{Percent: b.Quantile, MS: float64(b.ValueAt) / 1000})
	}
	if text, err := latency.Encode(hdrhistogram.V2CompressedEncodingCookieBase); err == nil {
		c.Histogram = string(text) // without it the report can be read, not joined
	}
	return c
}

const (
	// Longest is the longest latency that is told apart; slower calls are counted as this.
	Longest     = time.Minute
	significant = 2 // decimal digits of a latency
)

// NewHistogram makes a histogram for latencies in microseconds.
func NewHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, Longest.Microseconds(), significant)
}

func quantile(h *hdrhistogram.Histogram, q float64) float64 {
	return float64(h.ValueAtQuantile(q)) / 1000
}

// latencies reads the histogram back.
func (c Call) latencies() (*hdrhistogram.Histogram, error) {
	if c.Histogram == "" {
		return nil, errors.New("the report has no histograms; it was made by an older sqsload")
	}
	h, err := hdrhistogram.Decode([]byte(c.Histogram))
	if err != nil {
		return nil, fmt.Errorf("reading a histogram: %w", err)
	}
	return h, nil
}

// CallNames are the kinds of calls there can be, in the order in which they are shown. The time of
// a delivery is from when a message's send was due until a receiver had it; a life is a send, a
// receive and a delete together.
func CallNames() []string {
	return []string{
		"send", "receive", "delete", "renew", "topic write", "topic read", "delivery", "life",
		"hot group: send", "others: send", "hot group: delivery", "others: delivery", "dead letter",
	}
}
