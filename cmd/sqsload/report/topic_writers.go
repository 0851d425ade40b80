package report

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/median"
)

// TopicWriters is one workload of the benchmark that compares package topicclient with the SDK's keyed writer.
type TopicWriters struct {
	BodyBytes int    `json:"body_bytes"`
	Codec     string `json:"codec"`
	Callers   int    `json:"callers"`
	PerCall   int    `json:"messages_per_call"`
	// Quota is the bytes per second that all partitions accept together, or 0 if the server enforces no quota.
	Quota int `json:"quota_bytes_per_second,omitempty"`

	Library []WriterRun `json:"topicclient_runs"`
	SDK     []WriterRun `json:"sdk_runs"`
}

// WriterRun is one run of a Topic API writer.
type WriterRun struct {
	PerSecond float64 `json:"messages_per_second"`
	// ClientMicros is the CPU time of the writer's process for each message, or 0 if it is unknown.
	ClientMicros float64 `json:"client_us_per_message"`
}

// topicWriters formats the benchmark of the Topic API writers, if it has run.
func (b *Bench) topicWriters() string {
	if len(b.TopicWriters) == 0 {
		return ""
	}

	rate := func(r WriterRun) float64 { return r.PerSecond }
	t := new(strings.Builder)
	fmt.Fprintln(t, "\nTopic API writers\ttopicclient messages/s\tSDK messages/s\tratio\ttarget\ttopicclient us/message\tSDK us/message\t")
	for _, w := range b.TopicWriters {
		library, sdk := median.LowBy(w.Library, rate), median.LowBy(w.SDK, rate)
		name := fmt.Sprintf("%d KiB %s, %d in parallel, %d per call", w.BodyBytes>>10, w.Codec, w.Callers, w.PerCall)
		target := "ratio 2"
		if w.Quota > 0 {
			name += ", write quota"
			target = fmt.Sprintf("near %d/s", w.Quota/w.BodyBytes)
		}
		fmt.Fprintf(t, "%s\t%.0f\t%.0f\t%s\t%s\t%.1f\t%.1f\t\n", name,
			library.PerSecond, sdk.PerSecond, multiple(library.PerSecond, sdk.PerSecond), target, library.ClientMicros, sdk.ClientMicros)
	}
	return align(t.String())
}
