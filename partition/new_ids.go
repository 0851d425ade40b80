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

// Source is what many writers write for, such as an SNS topic. Its lanes share one place in the queue for new
// producer IDs, so that they do not delay the lanes of others.
type Source struct {
	place chan struct{} // full while one of its lanes is in that queue
}

// NewSource returns a Source for [Lanes.WriteFor].
func NewSource() *Source { return &Source{place: make(chan struct{}, 1)} }

// wait takes a token for a lane, which cannot write without its ID. Lanes get tokens in the order of their arrival, but
// sources take turns. source may be nil. Lanes reserve no token, because a refund must shorten their wait.
func (l *idLimiter) wait(ctx context.Context, source *Source, closing <-chan struct{}) error {
	if len(l.first) == 0 && l.allow() {
		return nil
	}
	clock := countdownOf(ctx)
	clock.pause()
	defer clock.resume()
	if source != nil {
		select {
		case source.place <- struct{}{}:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		defer func() { <-source.place }()
	}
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
