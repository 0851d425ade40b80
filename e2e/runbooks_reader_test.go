//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicclient"
)

// These are the blocks of commands in the runbook for a stuck reader.
const (
	showReader = iota
	dropReader
	peekAtReader
	saveAndSkip
	stuckReaderBlocks
)

// read starts the application of the reader "ledger". It fails on the message "poison".
func (r *runbook) read(l *runbookLedger) (stop func()) {
	options := topicclient.ReaderOptions{Driver: r.d.YDB(r.t), Topic: "orders.fifo", Consumer: "ledger", AddConsumer: true}
	reader := succeed(topicclient.OpenReader(r.t.Context(), options))(r.t)
	handle := func(_ context.Context, batch []topicclient.Received) error {
		body := string(batch[0].Body)
		if body == "poison" {
			return errors.New("cannot store the message")
		}

		l.mu.Lock()
		defer l.mu.Unlock()
		l.processed = append(l.processed, body)
		return nil
	}

	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := reader.Consume(ctx, topicclient.ConsumeOptions{Handler: handle, Batch: topicclient.BatchOptions{MaxMessages: 1}}); err != nil {
			r.t.Error(err)
		}
	})
	stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		testcheck.Must(r.t, reader.Close(context.WithoutCancel(ctx)))
	})
	r.t.Cleanup(stop)
	return stop
}

// pendingOffsets matches the series that the alert SqsgateReaderStalled watches.
var pendingOffsets = regexp.MustCompile(`sqsgate_reader_pending_offset\{consumer="ledger",partition="(\d+)",topic="/local/orders.fifo"\} (\d+)`)

func TestRunbookForAStuckReader(t *testing.T) {
	t.Parallel()
	r := openRunbook(t, "A reader is stuck", stuckReaderBlocks)
	q := r.create("orders.fifo", attributes{"FifoQueue": "true", "YdbMinActivePartitions": "4"})
	for _, body := range []string{"order", "poison", "pay", "ship"} {
		q.Send(body, inGroup("customer-7", body))
	}
	ledger := new(runbookLedger)
	stop := r.read(ledger)
	testcheck.Eventually(t, 30*time.Second, "the reader reaches the poison message", func() bool { return len(ledger.bodies()) == 1 })

	// The metrics of readers are refreshed about twice a minute.
	var pending [][]string
	testcheck.Eventually(t, time.Minute, "one partition is pending at the poison message", func() bool {
		pending = pendingOffsets.FindAllStringSubmatch(r.d.metrics(t), -1)
		return len(pending) == 1 && pending[0][2] == "1"
	})
	partition := pending[0][1]
	if shown := r.run(showReader, "", "UNCOMMITTED"); !regexp.MustCompile(`(?m)^` + partition + ` +1 +4 +3 `).MatchString(shown) {
		t.Errorf("partition %s is not shown at offset 1 of 4:\n%s", partition, shown)
	}

	for i := range r.blocks {
		r.blocks[i] = strings.NewReplacer("PARTITION", partition, "OFFSET", "1").Replace(r.blocks[i])
	}
	if shown := r.run(peekAtReader, "", "| poison"); !strings.Contains(shown, fmt.Sprintf("--partition %s --offset 1", partition)) {
		t.Errorf("the output lacks the offset to skip:\n%s", shown)
	}
	stop()
	r.run(saveAndSkip, "", "")
	if saved := succeed(os.ReadFile(filepath.Join(r.dir, "skipped.json")))(t); !strings.Contains(string(saved), `"poison"`) {
		t.Errorf("the saved copy is %s", saved)
	}

	stop = r.read(ledger)
	testcheck.Eventually(t, time.Minute, "the alert's series end", func() bool {
		metrics := r.d.metrics(t)
		return strings.Contains(metrics, `consumer="ledger"`) && !pendingOffsets.MatchString(metrics)
	})
	stop()
	if got := ledger.bodies(); !slices.Equal(got, []string{"order", "pay", "ship"}) {
		t.Errorf("the reader has processed %q", got)
	}

	r.run(dropReader, "", "")
	r.blocks[showReader] = "sqsgate readers list orders.fifo"
	r.run(showReader, "", "has no readers")
	if got := q.Counts(); got != [3]string{"4", "0", "0"} {
		t.Errorf("the queue's counts are %v, want all four messages", got)
	}
}
