package limits

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

// maxFile is the size at which writing restarts at offset 0, so that a fast disk does not fill up.
const maxFile = 256 << 20

// writes runs writers that each write one message at a time. Pending messages are written together and
// synced before any of their writers continues.
func writes(ctx context.Context, o Options, writers int) (out report.Limit, err error) {
	f, err := os.CreateTemp(o.Dir, ".sqsload-limits-")
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	ctx, cancel := context.WithTimeout(ctx, o.Duration)
	defer cancel()

	waiting := make(chan chan struct{}, writers)
	latency := hdrhistogram.New(1, series.Longest.Microseconds(), 3)
	var mu sync.Mutex
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			done := make(chan struct{}, 1)
			for ctx.Err() == nil {
				begin := time.Now()
				waiting <- done // The channel has room for every writer.
				select {
				case <-done:
				case <-ctx.Done():
					return
				}
				mu.Lock()
				series.Record(latency, time.Since(begin))
				mu.Unlock()
			}
		})
	}
	begin := time.Now()
	err = commit(ctx, f, make([]byte, o.Body), waiting)
	took := time.Since(begin)
	cancel()
	all.Wait()
	return report.Limit{
		PerSecond: report.Rate(latency.TotalCount(), took),
		P50MS:     float64(latency.ValueAtQuantile(50)) / 1000, P99MS: float64(latency.ValueAtQuantile(99)) / 1000,
	}, err
}

// commit performs group commits for the waiting writers until ctx ends.
func commit(ctx context.Context, f *os.File, body []byte, waiting <-chan chan struct{}) error {
	var batch []byte
	var served []chan struct{}
	size := 0
	for {
		select {
		case <-ctx.Done():
			return nil
		case first := <-waiting:
			served = append(served[:0], first)
			batch = append(batch[:0], body...)
		}
		for more := true; more; {
			select {
			case next := <-waiting:
				served = append(served, next)
				batch = append(batch, body...)
			default:
				more = false
			}
		}
		size += len(batch)
		if size > maxFile {
			if _, err := f.Seek(0, 0); err != nil {
				return err
			}
			size = len(batch)
		}
		if _, err := f.Write(batch); err != nil {
			return err
		}
		if err := datasync(f); err != nil {
			return err
		}
		for _, done := range served {
			done <- struct{}{}
		}
	}
}
