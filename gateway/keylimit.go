package gateway

import (
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sigv4"
)

// KeyLimits are what the requests of one access key may take. Zero is no limit.
type KeyLimits struct {
	// RequestsPerSecond, with bursts of the same number.
	RequestsPerSecond int
	// RequestBytes bounds the bodies of the requests that are at work; those of long polls
	// that wait do not count.
	RequestBytes int64
	// Queues that there may be among those the key is good for, for it to make another.
	Queues int
}

// callers are the access keys that may call, with the use each makes of its limits. It is immutable.
type callers struct {
	verifier *sigv4.Verifier
	use      map[string]*keyUse // by access key id, of those with limits
}

// newCallers keeps what keys have taken before whose limits are the same; nil without
// a verifier.
func newCallers(v *sigv4.Verifier, limits map[string]KeyLimits, before *callers) *callers {
	if v == nil {
		return nil
	}
	c := &callers{verifier: v, use: make(map[string]*keyUse, len(limits))}
	for id, l := range limits {
		if before != nil && before.use[id] != nil && before.use[id].limits == l {
			c.use[id] = before.use[id]
			continue
		}
		u := &keyUse{limits: l}
		if l.RequestsPerSecond > 0 {
			u.rate = rate.NewLimiter(rate.Limit(l.RequestsPerSecond), l.RequestsPerSecond)
		}
		c.use[id] = u
	}
	return c
}

// keyUse is what the requests of one key take at present. A nil one has no limits.
type keyUse struct {
	limits KeyLimits
	rate   *rate.Limiter // nil = no limit
	bytes  atomic.Int64
	making atomic.Int64 // queues that are being made
}

// admit counts a request whose body has n bytes, or says why there may be none. leave
// takes the bytes back.
func (u *keyUse) admit(n int64, now time.Time) error {
	if u == nil {
		return nil
	}
	if u.rate != nil && !u.rate.AllowN(now, 1) {
		return api.Errorf(api.RequestThrottled, "The access key may send %d requests a second. Try again later.", u.limits.RequestsPerSecond)
	}
	if taken := u.bytes.Add(n); u.limits.RequestBytes > 0 && taken > u.limits.RequestBytes {
		u.bytes.Add(-n)
		return api.Errorf(api.RequestThrottled, "The requests of the access key that are at work may have %d bytes together. Try again later.", u.limits.RequestBytes)
	}
	return nil
}

func (u *keyUse) leave(n int64) {
	if u != nil {
		u.bytes.Add(-n)
	}
}

// mayMake counts a queue that a key is about to make until made is called, or says why it
// may not. A queue that is there is not made.
func (s *Server) mayMake(c *call, name string) (made func(), err error) {
	if c.use == nil || c.use.limits.Queues == 0 || s.opts.Catalog.Has(name) {
		return func() {}, nil
	}
	limit, making := c.use.limits.Queues, c.use.making.Add(1)
	made = func() { c.use.making.Add(-1) }
	there := s.opts.Catalog.Select("", limit, func(q catalog.Queue) bool { return c.caller.Allows("CreateQueue", q.Name) })
	if len(there)+int(making) > limit {
		made()
		return nil, api.Errorf(api.OverLimit, "The access key makes no more queues: of those it is good for there may be %d.", limit)
	}
	return made, nil
}
