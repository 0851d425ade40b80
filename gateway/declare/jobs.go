package declare

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
)

// A declaration takes several round trips, so those that do not depend on each other are applied concurrently.

const (
	// checksAtOnce is how many declarations are applied at a time if all their queues and SNS topics exist.
	checksAtOnce = 32
	// creationsAtOnce replaces checksAtOnce if some are missing. A queue takes two schema operations, and a serverless
	// database allows 30 at once. More creations would spend them all on their first step, and complete no queue.
	creationsAtOnce = 16
	// progressInterval is the least time between two log lines about the progress of the declarations.
	progressInterval = 5 * time.Second
)

// concurrency returns how many declarations an attempt applies at a time.
func (s *Declarer) concurrency(queues []Queue, topics []declared.Topic) int {
	isMissing := func(name string) bool { return s.storedEntry(name).Name == "" }
	switch {
	case s.overQuota.Load():
		return 1
	case slices.ContainsFunc(queues, func(d Queue) bool { return isMissing(d.Name) }),
		slices.ContainsFunc(topics, func(d declared.Topic) bool { return isMissing(entry.Topic(d.Name)) }):
		return creationsAtOnce
	}
	return checksAtOnce
}

// job applies one declaration, or a part of it. The jobs that have the same sequence run one after another.
type job struct {
	sequence string
	run      func() error
}

// slots limits how many jobs run at a time. Several calls of runJobs can share it.
type slots chan struct{}

// runJobs runs the jobs of each sequence in their order, and different sequences concurrently. It waits for all jobs that
// it has started.
//
// After a failure, it starts only the jobs that precede the failed one. It therefore returns the error of the first job in
// the list that fails, whichever fails sooner, and an outage does not make each remaining job wait for its timeout.
func runJobs(limit slots, jobs []job) error {
	first := firstFailure{index: len(jobs)}
	var running sync.WaitGroup
	for _, sequence := range sequencesOf(jobs) {
		limit <- struct{}{}
		running.Go(func() {
			defer func() { <-limit }()
			for _, i := range sequence {
				if first.precedes(i) {
					return
				}
				first.note(i, jobs[i].run())
			}
		})
	}

	running.Wait()
	return first.err
}

// sequencesOf returns the indexes of the jobs of each sequence, in the order in which the sequences begin.
func sequencesOf(jobs []job) (sequences [][]int) {
	numbers := map[string]int{}
	for i, j := range jobs {
		n, known := numbers[j.sequence]
		if !known {
			n = len(sequences)
			numbers[j.sequence] = n
			sequences = append(sequences, nil)
		}
		sequences[n] = append(sequences[n], i)
	}
	return sequences
}

// firstFailure is the failed job with the lowest index.
type firstFailure struct {
	mu    sync.Mutex
	index int // the number of jobs if none has failed
	err   error
}

func (f *firstFailure) note(index int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if err != nil && index < f.index {
		f.index = index
		f.err = err
	}
}

func (f *firstFailure) precedes(index int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.index < index
}

// progress is how far an attempt has come.
type progress struct {
	stage       string
	done, total int
	reported    time.Time // when the attempt began, or last logged its progress
}

// runStage is like runJobs, and logs the progress under the name of the stage. atOnce is how many jobs run at a time.
func (r *attempt) runStage(stage string, atOnce int, jobs []job) error {
	r.progress = progress{stage: stage, total: len(jobs), reported: r.progress.reported}

	counted := make([]job, len(jobs))
	for i, j := range jobs {
		counted[i] = job{j.sequence, func() error {
			r.noteProgress()
			defer r.noteDone()
			return j.run()
		}}
	}
	return runJobs(make(slots, atOnce), counted)
}

func (r *attempt) noteDone() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress.done++
}

// noteProgress logs the progress of the current stage, at most once per progressInterval.
func (r *attempt) noteProgress() {
	r.mu.Lock()
	p := r.progress
	due := time.Since(p.reported) >= progressInterval
	if due {
		r.progress.reported = time.Now()
	}
	r.mu.Unlock()

	if due {
		r.opts.Logger.Info("applying the declarations", slog.String("stage", p.stage), slog.Int("done", p.done), slog.Int("total", p.total))
	}
}
