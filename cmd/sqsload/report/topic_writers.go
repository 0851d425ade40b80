package report

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/median"
)

// WriterMode is how the writers of a workload are used.
type WriterMode string

// These are the values of TopicWriters.Mode.
const (
	// WriterOrdered is one loop that does not wait for acknowledgements, on one partition. The SDK's writer has its defaults.
	WriterOrdered WriterMode = "ordered"
	// WriterAcked waits for each call's acknowledgement, on one partition.
	WriterAcked WriterMode = "acked"
	// WriterKeyed waits likewise, on several partitions, for which the SDK needs its keyed writer.
	WriterKeyed WriterMode = "keyed"
)

// TopicWriters is one workload of the benchmark that compares package topicclient with the SDK's writers.
type TopicWriters struct {
	Mode      WriterMode `json:"mode"`
	LatencyMS int        `json:"latency_ms,omitempty"`
	BodyBytes int        `json:"body_bytes"`
	Codec     string     `json:"codec"`
	Callers   int        `json:"callers"`
	PerCall   int        `json:"messages_per_call"`
	// Quota is the bytes per second that all partitions accept together, or 0 if the server enforces no quota.
	Quota int `json:"quota_bytes_per_second,omitempty"`

	Library []TopicRun `json:"topicclient_runs"`
	SDK     []TopicRun `json:"sdk_runs"`
}

// Name identifies the workload, such as acked-5ms-100B-raw-64x1.
func (w *TopicWriters) Name() string {
	name := fmt.Sprintf("%s-%dms-%s-%s-%dx%d", w.Mode, w.LatencyMS, bodySize(w.BodyBytes), w.Codec, w.Callers, w.PerCall)
	if w.Quota > 0 {
		name += "-quota"
	}
	return name
}

func bodySize(bytes int) string {
	if bytes >= 1<<10 {
		return fmt.Sprintf("%dKiB", bytes>>10)
	}
	return fmt.Sprintf("%dB", bytes)
}

func (w *TopicWriters) target() string {
	switch {
	case w.Quota > 0:
		return fmt.Sprintf("near %d/s", w.Quota/w.BodyBytes)
	case w.Mode == WriterOrdered:
		return "ratio 2"
	}
	return "ratio 1"
}

// TopicRun is one run of a Topic API writer or reader.
type TopicRun struct {
	PerSecond float64 `json:"messages_per_second"`
	// ClientMicros is the CPU time of the client's process for each message, or 0 if it is unknown.
	ClientMicros float64 `json:"client_us_per_message"`
}

// topicWriters formats the benchmark of the Topic API writers, if it has run.
func (b *Bench) topicWriters() string {
	if len(b.TopicWriters) == 0 {
		return ""
	}

	rate := func(r TopicRun) float64 { return r.PerSecond }
	t := new(strings.Builder)
	fmt.Fprintln(t, "\nTopic API writers (callers x messages per call)\ttopicclient messages/s\tSDK messages/s\tratio\ttarget\ttopicclient us/message\tSDK us/message\t")
	for _, w := range b.TopicWriters {
		library, sdk := median.LowBy(w.Library, rate), median.LowBy(w.SDK, rate)
		fmt.Fprintf(t, "%s\t%.0f\t%.0f\t%s\t%s\t%.1f\t%.1f\t\n", w.Name(),
			library.PerSecond, sdk.PerSecond, multiple(library.PerSecond, sdk.PerSecond), w.target(), library.ClientMicros, sdk.ClientMicros)
	}
	return align(t.String())
}
