package report

import (
	"encoding/json"
	"fmt"
	"time"

	"sqsgate/cmd/sqsload/ledger"
	"sqsgate/cmd/sqsload/series"
)

// Kind and Version mark the JSON of a run. A change that older programs would
// misread raises the version.
const (
	Kind    = "sqsload run"
	Version = 1
)

// Run is one load on one queue.
type Run struct {
	Kind        string    `json:"kind"`
	Version     int       `json:"version"`
	Cut         string    `json:"cut,omitempty"`   // why the run ended before its time; empty: it did not
	Notes       []string  `json:"notes,omitempty"` // what went wrong beside the load
	Scenario    string    `json:"scenario"`
	Endpoint    string    `json:"endpoint"`
	Queue       string    `json:"queue"`
	FIFO        bool      `json:"fifo"`
	Groups      int       `json:"groups,omitempty"`
	Skew        float64   `json:"skew,omitempty"`         // exponent of a Zipf distribution over the groups
	Fail        float64   `json:"fail,omitempty"`         // share of the received messages that was not deleted on purpose
	MaxReceives int       `json:"max_receives,omitempty"` // of the redrive policy; 0: no dead-letter queue
	Partitions  int       `json:"partitions,omitempty"`
	Most        int       `json:"partitions_max,omitempty"`
	Connections int       `json:"connections"`
	BodyBytes   int       `json:"body_bytes"`
	BodyLeast   int       `json:"body_bytes_least,omitempty"` // where they differ; BodyBytes is the most
	Queues      int       `json:"queues,omitempty"`           // more than one: Queue is the first
	Work        float64   `json:"work_seconds,omitempty"`     // how long a receiver kept its messages
	Wait        float64   `json:"wait_seconds,omitempty"`     // of a long poll
	Seed        uint64    `json:"seed,omitempty"`
	Instance    int       `json:"instance,omitempty"` // of so many that shared the load
	Instances   int       `json:"instances,omitempty"`
	Topic       *Topic    `json:"topic,omitempty"`
	Rate        float64   `json:"rate,omitempty"` // operations per second asked for; 0 = as fast as possible
	Started     time.Time `json:"started"`
	Measurement
	Ledger  ledger.Result  `json:"ledger"`
	Checked bool           `json:"checked"`           // the scenario receives, so that the ledger says something about loss
	Readers []Reader       `json:"readers,omitempty"` // consumers of the topic beside the queue
	Traces  []ledger.Trace `json:"traces,omitempty"`  // of a shared load: what Merge finds loss by
	Client  Usage          `json:"client"`
	Server  *Usage         `json:"server,omitempty"` // when the process is known
	Machine Machine        `json:"machine"`

	Series *series.Series `json:"series,omitempty"` // over the whole run, warm-up and settling included
}

// Topic is what used the Topic API at the same time.
type Topic struct {
	Writers int      `json:"writers"`
	Readers int      `json:"readers"`
	Codecs  []string `json:"codecs"`
}

// Reader is what a consumer of the topic has read. Deleted are committed messages.
type Reader struct {
	Consumer string        `json:"consumer"`
	Ledger   ledger.Result `json:"ledger"`
}

// Broken counts the broken promises, to the queue's receivers and to readers of its topic.
func (r *Run) Broken() int64 {
	broken := r.Ledger.Broken()
	for _, reader := range r.Readers {
		broken += reader.Ledger.Broken()
	}
	return broken
}

// Measurement is what was counted in the measured time.
type Measurement struct {
	Seconds       float64          `json:"seconds"`
	TotalCalls    int64            `json:"total_calls"`
	Calls         map[string]Call  `json:"calls"`  // by send, receive, delete, life
	Errors        map[string]int64 `json:"errors"` // by "send: Code"
	EmptyReceives int64            `json:"empty_receives"`
}

// Usage is what a process used in the measured time.
type Usage struct {
	CPUSeconds       float64 `json:"cpu_seconds"`
	CPUMicrosPerCall float64 `json:"cpu_us_per_call"`
	ResidentBytes    int64   `json:"resident_bytes,omitempty"` // at the end
}

// Machine is where the client ran.
type Machine struct {
	Cores      int     `json:"cores"`
	Go         string  `json:"go"`
	OS         string  `json:"os"`
	LoadBefore float64 `json:"load1_before"` // 1-minute load average
	LoadAfter  float64 `json:"load1_after"`
}

// Figure is the rate a scenario is judged by, in messages per second.
func (r *Run) Figure() float64 {
	for _, kind := range []string{"life", "delete", "send"} {
		if c, ok := r.Calls[kind]; ok {
			return c.MessagesPerSecond
		}
	}
	return 0
}

// TotalErrors counts the failures of the measured time.
func (r *Run) TotalErrors() (total int64) {
	for _, n := range r.Errors {
		total += n
	}
	return total
}

// Rate is n per second, 0 without time.
func Rate(n int64, in time.Duration) float64 {
	if in <= 0 {
		return 0
	}
	return float64(n) / in.Seconds()
}

// Write puts any report into a file as JSON.
func Write(path string, report any) error {
	if path == "" {
		return nil
	}
	data, err := json.MarshalIndent(report, "", "  ")
	if err != nil {
		return fmt.Errorf("encoding the report: %w", err)
	}
	return WriteFile(path, append(data, '\n'))
}
