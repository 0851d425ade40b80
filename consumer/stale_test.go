package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

// A gateway that stalled and was replaced without knowing it does not respond from its stale state. A
// visibility change that looks like a no-op there has an effect at its successor.
func TestPausedOwnerDoesNotRespondFromMemory(t *testing.T) {
	for _, claims := range []string{"by session", "by mandate"} {
		t.Run(claims, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				w := newRouting("a")
				at := map[string]*gatewayHome{"a": {w: w, name: "a"}, "b": {w: w, name: "b"}}
				made := func(name string) *consumer.Consumer {
					if claims == "by mandate" {
						s.options.Home = at[name]
					}
					return s.another(name)
				}
				b := made("b")
				defer s.closeConsumer(b)
				wire := newWire(func() *ydb.Conn { return s.conn }, tap{h: newHistory(), gateway: "a"})
				s.options.Topics, s.options.Scheme = wire.topics(), wire.scheme()
				a := made("a")
				defer s.closeConsumer(a)
				goOn := func() {}
				defer func() { goOn() }()
				pauseThrough(t, s, a, b, func() {
					w.with(func() { at["a"].frozen = "a" })
					w.move("b")
					goOn = wire.stall()
					s.control.KillSessions(topic)
				})
			})
		})
	}
}

// pauseThrough lets b take a queue from a without a noticing, and then asks a about state that only b
// has.
func pauseThrough(t *testing.T, s *stack, a, b *consumer.Consumer, replace func()) {
	t.Helper()
	s.write(0, plain("one", "two", "three")...)
	q := a.Queue(spec(false))
	old := make(map[string]consumer.Received)
	for _, m := range s.receiveFor(q, 0, time.Second) {
		old[string(m.Record.Data)] = m
	}
	if len(old) != 3 {
		t.Fatalf("received %v", old)
	}
	s.delete(q, old["two"])
	testcheck.Elapse(2 * time.Second) // the leases have ended, as a knows
	replace()
	next := b.Queue(spec(false))
	now := s.want(next, "one", "three")
	s.delete(next, now["three"])
	ask := func(what string, f func(context.Context) error) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := f(ctx); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("%s at the sleeper: %v, want ErrUnavailable", what, err)
		}
	}
	for what, handle := range map[string]string{"an older handle": old["one"].Handle, "a handle that it does not know": now["one"].Handle} {
		ask("a change of visibility with "+what, func(ctx context.Context) error {
			return q.ChangeVisibility(ctx, []consumer.VisibilityChange{{Handle: handle, Timeout: time.Hour}})[0]
		})
	}
	ask("a delete with a handle that it does not know", func(ctx context.Context) error {
		return q.Delete(ctx, []string{now["one"].Handle})[0]
	})
}
