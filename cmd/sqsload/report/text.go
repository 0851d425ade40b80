package report

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// Text prints the run in human-readable form.
func (r *Run) Text(w io.Writer) error {
	kind := "standard"
	if r.FIFO {
		kind = fmt.Sprintf("FIFO, %d groups", r.Groups)
	}
	if r.Skew > 0 {
		kind += fmt.Sprintf(", skew %g", r.Skew)
	}
	pace := "as fast as possible"
	if r.Rate > 0 {
		pace = fmt.Sprintf("target %g operations/s", r.Target())
	}
	var b strings.Builder
	if r.Cut != "" {
		fmt.Fprintf(&b, "ABORTED: %s. The results cover the time until then.\n", r.Cut)
	}

	v := r.Verdict()
	for _, line := range slices.Concat([]string{v.Rate, v.Held}, v.Advice, []string{v.Latency, v.Late}) {
		if line != "" {
			fmt.Fprintln(&b, line)
		}
	}
	b.WriteString(r.check(v))
	for _, line := range slices.Concat(v.Unchecked, v.Details) {
		fmt.Fprintln(&b, line)
	}
	for _, note := range r.Notes {
		fmt.Fprintf(&b, "note: %s\n", note)
	}

	fmt.Fprintf(&b, "\n%s on %s (%s), %s connections, %s byte bodies, %s, %.1f s measured\n",
		ShownName(r.Scenario), r.queues(), kind, r.connections(), r.Bodies(), pace, r.Seconds)
	if storage := r.Storage(); storage != "" {
		fmt.Fprintln(&b, storage)
	}
	if r.BusiestGroup != nil {
		fmt.Fprintln(&b, r.BusiestGroup)
	}
	b.WriteString(r.splits())
	fmt.Fprintf(&b, "%s, %s\n\n", r.Machine, r.usage())

	t := new(strings.Builder)
	fmt.Fprintln(t, "\tcalls/s\tmessages/s\tmean ms\tp50\tp90\tp99\tp99.9\tmax\t")
	for _, name := range CallNames() {
		c, ok := r.Calls[name]
		if !ok {
			continue
		}
		fmt.Fprintf(t, "%s\t%.0f\t%.0f\t%.2f\t%.2f\t%.2f\t%.2f\t%.2f\t%.2f\t\n",
			ShownName(name), c.CallsPerSecond, c.MessagesPerSecond, c.MeanMS, c.P50MS, c.P90MS, c.P99MS, c.P999MS, c.MaxMS)
	}
	b.WriteString(align(t.String()))
	if r.EmptyReceives > 0 {
		fmt.Fprintf(&b, "empty receives: %d\n", r.EmptyReceives)
	}
	for _, code := range slices.Sorted(maps.Keys(r.Errors)) {
		fmt.Fprintf(&b, "error %s: %d\n", code, r.Errors[code])
	}
	b.WriteString(r.counts())
	for _, reader := range r.Readers {
		l := reader.Ledger
		fmt.Fprintf(&b, "topic consumer %s: read %d, redelivered %d, committed %d, missing %d; lost %d, redelivered after commit %d, out of order %d, corrupt %d, rejected but delivered %d\n",
			reader.Consumer, l.Received, l.Again, l.Deleted, l.Missing, l.Lost, l.CameBack, l.Disorder, l.Corrupt, l.Unsent)
	}
	return printText(w, b.String())
}

func (r *Run) queues() string {
	if r.Queues > 1 {
		return fmt.Sprintf("%s and %d more", r.Queue, r.Queues-1)
	}
	return r.Queue
}

func (r *Run) connections() string {
	if o := r.Operations; o != nil && o.Connections > r.Connections {
		return fmt.Sprintf("%d to %d", r.Connections, o.Connections)
	}
	return fmt.Sprint(r.Connections)
}

// splits returns a line on whether the queue has split, or "" without partition statistics.
func (r *Run) splits() string {
	if r.Series == nil {
		return ""
	}

	stages := r.Series.Stages()
	switch len(stages) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("The queue did not split, and has %s.\n", english.Plural(stages[0].Partitions, "partition", ""))
	}
	return fmt.Sprintf("The queue split from %d to %d partitions.\n", stages[0].Partitions, stages[len(stages)-1].Partitions)
}

// Bodies formats the body size, the range of sizes, or the mean size of the lines of a file.
func (r *Run) Bodies() string {
	if r.Sample != nil {
		return fmt.Sprintf("about %.0f", r.Sample.MeanBytes)
	}
	if r.BodyLeast > 0 {
		return fmt.Sprintf("%d to %d", r.BodyLeast, r.BodyBytes)
	}
	return fmt.Sprint(r.BodyBytes)
}

func (r *Run) usage() string {
	text := fmt.Sprintf("CPU time per call: client %.1f us", r.Client.CPUMicrosPerCall)
	if r.Server != nil {
		text += fmt.Sprintf(", server %.1f us, %d MiB resident", r.Server.CPUMicrosPerCall, r.Server.ResidentBytes>>20)
	}
	return text
}

func (r *Run) counts() string {
	l := r.Ledger
	if !r.Checked {
		return fmt.Sprintf("sent %d, unconfirmed %d\n", l.Sent, l.Unsure)
	}
	text := fmt.Sprintf("sent %d, unconfirmed %d, received %d, redelivered after timeout %d, deleted %d, from other senders %d\n",
		l.Sent, l.Unsure, l.Received, l.Again, l.Deleted, l.Foreign)
	if l.Rejected > 0 {
		text += fmt.Sprintf("rejected sends %d\n", l.Rejected)
	}
	if r.MaxReceives > 0 {
		text += fmt.Sprintf("dead-lettered %d (maxReceiveCount %d)\n", l.DeadLettered, r.MaxReceives)
	}
	return text
}

// String describes the machine in one line.
func (m Machine) String() string {
	return fmt.Sprintf("%d cores, load average %.1f before and %.1f after, %s, %s", m.Cores, m.LoadBefore, m.LoadAfter, m.OS, m.Go)
}
