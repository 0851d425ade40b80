package report

import (
	"errors"
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Call holds the results for one kind of call. Latencies cover calls that got a
// response, except empty receives. They include calls that ended after the measured time,
// which the counts and rates do not.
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
	// Histogram holds all latencies in microseconds, in HdrHistogram's compressed V2
	// encoding. Merge needs it.
	Histogram string `json:"histogram,omitempty"`
}

// Quantile is the latency that a percentage of the calls did not exceed.
type Quantile struct {
	Percent float64 `json:"percent"`
	MS      float64 `json:"ms"`
}

// NewCall computes the results for calls over a duration. The histogram is in microseconds.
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
		c.Histogram = string(text) // Without it, the report can be read but not merged.
	}
	return c
}

func quantile(h *hdrhistogram.Histogram, q float64) float64 {
	return float64(h.ValueAtQuantile(q)) / 1000
}

// latencies decodes the histogram.
func (c Call) latencies() (*hdrhistogram.Histogram, error) {
	if c.Histogram == "" {
		return nil, errors.New("the report has no histograms; an older sqsload wrote it")
	}
	h, err := hdrhistogram.Decode([]byte(c.Histogram))
	if err != nil {
		return nil, fmt.Errorf("reading a histogram: %w", err)
	}
	return h, nil
}

const (
	startDelay   = "start delay"
	responseTime = "response time"
)

// CallNames returns all kinds of calls in display order. "delivery" is the time from a
// message's scheduled send to its receive. "life" is a whole send-receive-delete cycle.
// "topic: send" is the part of "send" that goes through the Topic API, whereas "topic write" comes from separate writers.
// With a rate, "start delay" is the time from an operation's scheduled time to its start, and
// "response time" is the duration of its first request, even if that fails.
func CallNames() []string {
	return []string{
		"send", "receive", "delete", "renew", "topic write", "topic read", "delivery", "life",
		"hot group: send", "others: send", "hot group: delivery", "others: delivery", "dead letter", "topic: send",
		startDelay, responseTime,
	}
}

// ShownName returns the name that users see for a scenario or a kind of call. The JSON of reports
// has the former names, so that reports of different releases can be merged and compared.
func ShownName(name string) string {
	switch name {
	case "life":
		return "cycle"
	case "life-batch":
		return "cycle-batch"
	}
	return name
}
