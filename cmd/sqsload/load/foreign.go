package load

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"sqsgate/cmd/sqsload/sqs"
)

// foundForeign is the reason for aborting a run that has received a foreign message.
const foundForeign = "a queue has a message that no sqsload has sent"

// anyHeader matches the start of the bodies of all runs; see bodies.
var anyHeader = regexp.MustCompile(`^` + bodyPrefix + `[0-9a-z]+(/-?[0-9]+){4}/`)

// isForeign reports whether no sqsload has sent a message.
func isForeign(m sqs.Incoming) bool {
	body, err := original(m)
	return err != nil || !anyHeader.Match(body)
}

// foreignMessages holds the received messages that no sqsload has sent. The first one ends the run, so there is at
// most one batch for each connection.
//
// They are released only after the last receive. Otherwise each waiting long poll would receive them again, and their
// receive counts could send them to a dead-letter queue.
type foreignMessages struct {
	found atomic.Bool
	abort context.CancelFunc // ends the run without interrupting its calls, whose responses may bring more

	mu    sync.Mutex
	byURL map[string][]sqs.Incoming // only their receipt handles
}

func (f *foreignMessages) hold(queue sqs.Queue, m sqs.Incoming) {
	f.found.Store(true)
	f.abort()

	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byURL == nil {
		f.byURL = map[string][]sqs.Incoming{}
	}
	f.byURL[queue.URL] = append(f.byURL[queue.URL], sqs.Incoming{Receipt: bytes.Clone(m.Receipt)})
}

// identify yields the received messages that some sqsload has sent, with ours set for those of this run. It takes the
// other messages out of w.incoming, so that nothing deletes them.
func (w *worker) identify(yield func(n parsedBody, ours bool)) {
	kept := w.incoming[:0]
	for _, m := range w.incoming {
		n, ours := w.run.read(m)
		if !ours && isForeign(m) {
			w.run.foreign.hold(w.queue(), m)
			continue
		}
		kept = append(kept, m)
		yield(n, ours)
	}
	w.incoming = kept
}

// releaseForeign makes the foreign messages visible again. All workers have stopped.
func (r *run) releaseForeign() (err error) {
	conn := sqs.NewConn(r.options.Endpoint, r.options.Timeout, r.options.Signer)
	defer func() { _ = conn.Close() }() // no request is in flight

	for url, messages := range r.foreign.byURL {
		err = errors.Join(err, release(conn, sqs.NewQueue(url), messages))
	}
	return err
}

// release makes received messages visible again.
func release(conn *sqs.Conn, queue sqs.Queue, messages []sqs.Incoming) error {
	const failure = "messages of %s stay hidden until their visibility timeout ends: %w"

	var rejection error
	for batch := range slices.Chunk(messages, batchSize) {
		rejected, err := conn.ChangeVisibilityBatch(queue, batch, 0)
		if err != nil {
			return fmt.Errorf(failure, queue.URL, err)
		}
		if len(rejected) > 0 {
			rejection = fmt.Errorf(failure, queue.URL, errors.New(rejected[0].Code))
		}
	}
	return rejection
}
