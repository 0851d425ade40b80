package load

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/series"
)

// patience is how long the end of an interval waits for partition statistics.
const patience = 500 * time.Millisecond

// sampler ends an interval of the series every second and polls the partitions.
type sampler struct {
	run     *run
	watcher *series.Watcher // nil: partitions are not known
	cancel  context.CancelFunc
	all     sync.WaitGroup
}

// startSampling polls the partitions once before it returns, so that a bad address fails before the
// load starts.
func (r *run) startSampling(ctx context.Context, source series.Source) (*sampler, error) {
	if source != nil {
		partitions, err := source.Partitions(ctx)
		if err != nil {
			return nil, fmt.Errorf("reading partition statistics: %w", err)
		}
		r.series.Observe(time.Now(), partitions)
	}
	sampling, cancel := context.WithCancel(ctx)
	s := &sampler{run: r, cancel: cancel}
	if source != nil {
		s.watcher = series.NewWatcher(ctx, r.series, source)
	}
	r.series.Begin(r.processes())
	s.all.Go(func() { s.sample(sampling) })
	return s, nil
}

func (s *sampler) sample(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			if s.watcher != nil {
				s.watcher.Ask(patience)
			}
			s.run.cut(time.Now())
		}
	}
}

// stop ends the last interval. It is idempotent.
func (s *sampler) stop() {
	if s.cancel == nil {
		return
	}
	s.cancel()
	s.cancel = nil
	s.all.Wait()
	if s.watcher != nil {
		s.watcher.Ask(patience) // Otherwise the last interval would show no writes.
		s.watcher.Close()
	}
	s.run.cut(time.Now())
}

func (r *run) cut(now time.Time) {
	g := series.Gauges{InFlight: r.ledger.Held(), Backlog: r.ledger.Missing()}
	g.Client, g.Server = r.processes()
	snapshot := r.series.Cut(now, g)
	r.options.Watch(snapshot)
	if end := r.endLoad.Load(); end != nil && r.options.Enough(snapshot) {
		(*end)()
	}
}

func (r *run) processes() (client, server series.Process) {
	client = series.Process{CPU: process.OwnCPU(), Known: true}
	client.Resident, _ = process.Resident(os.Getpid())
	if pid := r.options.ServerPID(); pid != 0 {
		server.CPU, server.Known = process.CPU(pid)
		server.Resident, _ = process.Resident(pid)
	}
	return client, server
}
