package ydb

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
)

const (
	// SuspectTimeout replaces ResponseTimeout for a session that was silent while another one timed out;
	// see [Timeouts].
	SuspectTimeout = 1500 * time.Millisecond
	// When one session times out, those that have been silent for suspectSilence may be on the same hung node, and get
	// the shorter SuspectTimeout.
	suspectSilence = ResponseTimeout - time.Second
	// suspectFor is how long after one session's timeout the other silent sessions get the shorter SuspectTimeout.
	suspectFor = time.Minute
)

// Timeouts remembers when a session of a connection last timed out. A node that hangs silences many sessions at once,
// but an idle session is tested only by its next request, so a message that passes through several sessions would
// wait ResponseTimeout at each. A session that was silent while another timed out is therefore suspect, and gets less
// time for its next response.
//
// The methods take the time of the session's last response. They are safe for concurrent use, and a nil *Timeouts
// suspects no session.
type Timeouts struct {
	last  atomic.Pointer[time.Time]
	reads debts
}

type timeoutsKey struct{}

// TimeoutsOf returns the Timeouts of the Conn that opened a stream.
func TimeoutsOf(stream grpc.ClientStream) *Timeouts {
	t, _ := stream.Context().Value(timeoutsKey{}).(*Timeouts)
	return t
}

// Limit returns how long the session's next response may take, not counting waits for quotas.
func (t *Timeouts) Limit(lastResponse time.Time) time.Duration {
	if t.suspect(lastResponse) {
		return SuspectTimeout
	}
	return ResponseTimeout
}

// Note records that a session has timed out. It ignores a session that had only the shorter SuspectTimeout.
// Otherwise, on a cluster that is merely slow, each short timeout would cause further short timeouts.
func (t *Timeouts) Note(lastResponse time.Time) {
	if t != nil && !t.suspect(lastResponse) {
		t.last.Store(new(time.Now()))
	}
}

func (t *Timeouts) suspect(lastResponse time.Time) bool {
	if t == nil {
		return false
	}
	last := t.last.Load()
	return last != nil && last.Sub(lastResponse) >= suspectSilence && time.Since(*last) < suspectFor
}

// NewStream puts the connection's Timeouts into the context of the stream.
func (c withDeadlines) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	return c.ClientConnInterface.NewStream(context.WithValue(ctx, timeoutsKey{}, c.timeouts), desc, method, opts...)
}
