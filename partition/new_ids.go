package partition

import (
	"context"
	"time"

	"golang.org/x/time/rate"
)

// idLimiter limits the producer IDs per second that may be new to the server. Only the response to an opening shows
// whether an ID was known, so every first opening takes a token, and that of a known ID is refunded.
type idLimiter struct {
	tokens   *rate.Limiter
	first    chan struct{} // full while a lane waits for the next token; the other lanes wait to fill it
	refunded chan struct{} // wakes that lane
}

// newIDLimiter returns a limiter. 0 means unlimited.
func newIDLimiter(perSecond int) *idLimiter {
	l := &idLimiter{tokens: rate.NewLimiter(rate.Inf, 0), first: make(chan struct{}, 1), refunded: make(chan struct{}, 1)}
	if perSecond > 0 {
		l.tokens = rate.NewLimiter(rate.Limit(perSecond), perSecond)
	}
	return l
}

// allow takes a token if there is one.
func (l *idLimiter) allow() bool { return l.tokens.Allow() }

// wait takes a token for a lane, which cannot write without its ID. Lanes get tokens in the order of their arrival. They
// reserve none, because a refund must shorten their wait.
func (l *idLimiter) wait(ctx context.Context, closing <-chan struct{}) error {
	if len(l.first) == 0 && l.allow() {
		return nil
	}
	clock := countdownOf(ctx)
	clock.pause()
	defer clock.resume()
	select {
	case l.first <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-l.first }()
	for !l.allow() {
		seconds := (1 - l.tokens.Tokens()) / float64(l.tokens.Limit())
		select {
		case <-time.After(max(time.Millisecond, time.Duration(seconds*float64(time.Second)))):
		case <-l.refunded:
		case <-closing:
			return context.Canceled
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// refund returns the token of an ID that the server knew.
func (l *idLimiter) refund() {
	l.tokens.AllowN(time.Now(), -1) // Reservation.Cancel cannot do that this late.
	select {
	case l.refunded <- struct{}{}:
	default:
	}
}
