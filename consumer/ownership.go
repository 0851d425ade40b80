package consumer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"sqsgate/consumer/internal/topology"
	"sqsgate/internal/retry"
)

const (
	// ownershipRetry is the polling interval while the ownership lease is missing.
	ownershipRetry = 20 * time.Millisecond
	// homeReader is the prefix of the YDB reader name if the Home is coordinated.
	homeReader = "home/"
	// soleReader is the prefix of the YDB reader name otherwise.
	soleReader = "sole/"
)

// errStandby means that another process serves the queue. It occurs only if neither process has a coordinated Home.
var errStandby = errors.New("another process serves the queue")

// Home tells which queues this process owns. Queues are named by Spec.Key. Except for HandOff, its
// methods are called with locks held and must not block.
type Home interface {
	// Coordinated reports whether the processes agree on who owns each queue. If not, as with the embedded server, Here
	// and Mandate are always true, and the process stands by while another one holds a queue's read session. The result
	// never changes.
	Coordinated() bool
	// Here reports whether this process owns the queue in its current view.
	Here(queue string) bool
	// Mandate reports whether this process holds an ownership lease: its view of the membership is recent enough to fence
	// the queue's journal now.
	Mandate(queue string) bool
	// HandOff asks other gateways to close the queue and waits briefly for them, so that their
	// last records and snapshots are in the journals.
	HandOff(ctx context.Context, queue string)
	// Changed returns a channel that is closed when the results of Here may have changed.
	Changed() <-chan struct{}
}

// ownership decides whether this process may serve a queue, always with all its partitions (ADR 16, ADR 48). This check only
// keeps processes from fencing each other repeatedly; safety comes from the journal's fence.
type ownership struct {
	home       Home
	queue      string // Spec.Key
	readerName string // of the queue's commit sessions
}

// newReaderName returns the name that identifies this process in YDB read sessions. Without coordination, it has a
// random suffix, because two processes may have the same address.
func newReaderName(opts *Options) string {
	if opts.Home.Coordinated() {
		return homeReader + opts.Address
	}
	return soleReader + opts.Address + "#" + rand.Text()[:8]
}

// readerAddress returns the address in a gateway's reader name, and any other name unchanged.
func readerAddress(name string) string {
	if rest, sole := strings.CutPrefix(name, soleReader); sole {
		address, _, _ := strings.Cut(rest, "#")
		return address
	}
	return strings.TrimPrefix(name, homeReader)
}

// holdsSession reports whether the session for offset commits stays open for as long as the queue is open. Without
// coordination, other processes can tell only from that session that the queue is served.
func (m *ownership) holdsSession() bool { return strings.HasPrefix(m.readerName, soleReader) }

// checkReaders fails if another reader uses the queue's YDB consumer, and so may be delivering its messages. Coordinated
// gateways ignore each other's sessions, because a former owner's session may outlast its ownership.
func (m *ownership) checkReaders(partitions topology.Map) error {
	if err := m.checkStandby(partitions); err != nil {
		return err
	}
	for _, p := range partitions {
		formerOwner := !m.holdsSession() && strings.HasPrefix(p.Reader, homeReader)
		if p.Reader != "" && p.Reader != m.readerName && !formerOwner {
			return fmt.Errorf("reader %q, which is another server or a Topic API client, uses the queue's consumer; stop it first", p.Reader)
		}
	}
	return nil
}

// checkStandby returns errStandby if another process serves the queue, and neither process has a coordinated Home.
func (m *ownership) checkStandby(partitions topology.Map) error {
	if !m.holdsSession() {
		return nil
	}
	for _, p := range partitions {
		if p.Reader != m.readerName && strings.HasPrefix(p.Reader, soleReader) {
			return fmt.Errorf("%w: reader %q", errStandby, p.Reader)
		}
	}
	return nil
}

// holdsOwnership reports whether this gateway's lease says that no other gateway can have taken the queue over.
func (m *ownership) holdsOwnership() bool { return m.home.Mandate(m.queue) }

// awaitOwnership waits until this gateway holds the ownership lease, which it needs to fence the journal and serve the
// queue. It polls, because failing and reopening the partition would add load to a process that is probably overloaded.
func (m *ownership) awaitOwnership(ctx context.Context) error {
	for !m.holdsOwnership() {
		if !m.home.Here(m.queue) {
			return ErrMoved
		}
		if !retry.Wait(ctx, ownershipRetry, nil) {
			return ctx.Err()
		}
	}
	return nil
}
