package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/dustin/go-humanize/english"

	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/report"
)

const (
	// maxBatch is the most messages that a receive returns.
	maxBatch = 10
	// workerShare is the share of its time for which a worker should be busy. The rest absorbs bursts and backlogs.
	workerShare = 0.8
)

// workers is how long an application's workers take. A worker receives messages, processes them one after another,
// and deletes them, before it receives again. All times are in seconds.
type workers struct {
	work   float64 // for each message
	stated bool    // The work is that of --work-per-message.
	batch  float64 // messages in a receive of the scenario

	receive, delete float64 // the median calls
	slowed          string  // a clause on why the calls were slower than usual, or ""
}

// newWorkers takes the calls of the run with the fastest deletes, and prefers the runs that nothing has slowed down.
// It returns nil if no complete run has deleted a message.
func newWorkers(runs []*report.Run) *workers {
	var all, usual []*workers
	for _, r := range runs {
		if r.Cut != "" || r.Calls["delete"].P50MS <= 0 {
			continue
		}

		batch := payload.Messages(r.Scenario)
		w := &workers{
			work:    cmp.Or(r.MessageWork, r.Work/batch),
			stated:  r.MessageWork > 0,
			batch:   batch,
			receive: r.Calls["receive"].P50MS / 1000,
			delete:  r.Calls["delete"].P50MS / 1000,
			slowed:  cmp.Or(r.Starvation(), r.SlowDeletes()),
		}
		all = append(all, w)
		if w.slowed == "" {
			usual = append(usual, w)
		}
	}

	if len(all) == 0 {
		return nil
	}
	if len(usual) > 0 {
		all = usual
	}
	return slices.MinFunc(all, func(a, b *workers) int { return cmp.Compare(a.delete, b.delete) })
}

// busy returns how many workers a rate of messages occupies, if each receives and deletes a batch at a time.
func (w *workers) busy(rate, batch float64) float64 {
	return rate * (w.work + (w.receive+w.delete)/batch)
}

// groupRate returns the most messages per second of one group that workers finish, if they delete a batch at a time.
// The next receive of a group overlaps with the delete that unblocks it.
func (w *workers) groupRate(batch float64) float64 { return batch / (batch*w.work + w.delete) }

// judgeGroup records whether receivers cannot keep up with the busiest group. A group with a small share can fall
// behind without missing a bound.
func (d *demand) judgeGroup() {
	w := d.workers
	if w == nil || d.group == nil || d.rate == 0 || d.group.Messages <= w.groupRate(w.batch) {
		return
	}

	tooMuchWork := d.group.Messages*w.work >= 1 // however fast the server is
	if w.slowed != "" && !tooMuchWork {
		d.mayLag = true
		return
	}
	possible := formatRate(w.groupRate(w.batch))
	needed := formatRate(d.group.Messages)
	d.lagging = "The busiest group falls behind, and more partitions cannot help. It has one receiver at a time, " +
		fmt.Sprintf("and the time to process and delete allows about %s of its %s messages/s.", possible, needed)
}

// workerAdvice returns paragraphs on the workers that the load needs, some of which may be empty.
func (d *demand) workerAdvice() []string {
	if d.workers == nil {
		return nil
	}
	return []string{d.workerCount(), d.groupPace(), d.singleDeletes()}
}

// workerCount returns sentences on the number of workers, or "" if the work is unknown or no number suffices.
func (d *demand) workerCount() string {
	w := d.workers
	if !w.stated || d.lagging != "" {
		return ""
	}

	single := w.busy(d.rate, 1)
	needed := english.Plural(int(math.Ceil(single)), "worker", "")
	text := fmt.Sprintf("The load needs at least %s. To keep %.0f%% of their time free, run %.0f.",
		needed, 100*(1-workerShare), withReserve(single))

	if batched := w.busy(d.rate, maxBatch); withReserve(batched) < withReserve(single) {
		text += fmt.Sprintf(" If they receive and delete ten messages at a time, it needs at least %.0f, so run %.0f.",
			math.Ceil(batched), withReserve(batched))
	}
	return text
}

// withReserve returns how many workers to run for a load that occupies some of them all the time.
func withReserve(busy float64) float64 { return math.Ceil(busy / workerShare) }

// groupPace says whether the busiest group keeps up. It returns "" if the work is unknown, or if the conclusion says it.
func (d *demand) groupPace() string {
	w := d.workers
	if !w.stated || d.group == nil || d.lagging != "" {
		return ""
	}

	maxRate := w.groupRate(w.batch)
	share := d.group.Messages / maxRate
	verdict := "keeps up"
	switch {
	case share > 1:
		verdict = "falls behind"
	case share > workerShare:
		verdict = "barely keeps up, so its messages will wait"
	}
	const text = "The busiest group %s: it gets %.0f%% of the %s messages/s that its one worker at a time can finish."
	return fmt.Sprintf(text, verdict, 100*share, formatRate(maxRate))
}

// singleDeletes returns sentences on the rate at which a worker can drain one group if it confirms each message's delete
// before it handles the next. It returns "" if the load has no groups.
func (d *demand) singleDeletes() string {
	if d.group == nil {
		return ""
	}

	maxRate := d.workers.groupRate(1)
	text := fmt.Sprintf("With one delete per message, a worker finishes at most about %s messages/s of one group.",
		formatRate(maxRate))
	if d.group.Messages > maxRate && d.group.Messages <= d.workers.groupRate(maxBatch) {
		text += " The busiest group gets more, so its worker must delete in batches."
	}
	return text
}

// slowedWarning returns a warning if the advice on workers rests on calls that were slower than usual.
func (d *demand) slowedWarning() string {
	w := d.workers
	if w == nil || w.slowed == "" || len(sentences(d.workerAdvice()...)) == 0 {
		return ""
	}
	return fmt.Sprintf("Warning: workers may be faster than these figures say, because %s.", w.slowed)
}

// formatRate keeps one decimal, or three significant digits of the low rates that long work causes.
func formatRate(perSecond float64) string {
	if perSecond < 10 {
		return fmt.Sprintf("%.3g", perSecond)
	}
	return fmt.Sprintf("%.1f", perSecond)
}
