package report

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/median"
)

// TopicReaders is one workload of the benchmark that compares package topicclient with the SDK's batch reader.
type TopicReaders struct {
	LatencyMS  int    `json:"latency_ms,omitempty"`
	BodyBytes  int    `json:"body_bytes"`
	Codec      string `json:"codec"`
	Partitions int    `json:"partitions"`
	// HandlerMS is the time that each message takes. If it is set, the library handles the partitions in parallel.
	HandlerMS int `json:"handler_ms,omitempty"`

	Library []TopicRun `json:"topicclient_runs"`
	// OneByOne are the runs of the library's loop over single messages. There are none with a slow handler.
	OneByOne []TopicRun `json:"topicclient_single_runs,omitempty"`
	SDK      []TopicRun `json:"sdk_runs"`
}

// Name identifies the workload, such as batches-20ms-200B-raw-32p.
func (r *TopicReaders) Name() string {
	mode := "batches"
	if r.HandlerMS > 0 {
		mode = "parallel"
	}
	return fmt.Sprintf("%s-%dms-%s-%s-%dp", mode, r.LatencyMS, bodySize(r.BodyBytes), r.Codec, r.Partitions)
}

// topicReaders formats the benchmark of the Topic API readers, if it has run.
func (b *Bench) topicReaders() string {
	if len(b.TopicReaders) == 0 {
		return ""
	}

	rate := func(r TopicRun) float64 { return r.PerSecond }
	t := new(strings.Builder)
	fmt.Fprintln(t, "\nTopic API readers\ttopicclient messages/s\tSDK messages/s\tratio\ttarget\ttopicclient us/message\tSDK us/message\tCPU ratio of Messages (target 3)\t")
	for _, r := range b.TopicReaders {
		library, sdk := median.LowBy(r.Library, rate), median.LowBy(r.SDK, rate)
		target, oneByOne := "ratio 6", "-"
		if r.HandlerMS == 0 {
			target = "ratio 0.9"
			oneByOne = multiple(median.LowBy(r.OneByOne, rate).ClientMicros, sdk.ClientMicros)
		}
		fmt.Fprintf(t, "%s\t%.0f\t%.0f\t%s\t%s\t%.1f\t%.1f\t%s\t\n", r.Name(),
			library.PerSecond, sdk.PerSecond, multiple(library.PerSecond, sdk.PerSecond), target, library.ClientMicros, sdk.ClientMicros, oneByOne)
	}
	return align(t.String())
}
