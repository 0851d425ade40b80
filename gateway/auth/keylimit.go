package auth

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// KeyLimits are the resource limits of one access key. Zero means no limit.
type KeyLimits struct {
	// RequestsPerSecond is the request rate limit, and also the burst size.
	RequestsPerSecond int
	// RequestBytes bounds the total body size of the requests in flight. Waiting long polls
	// are not counted.
	RequestBytes int64
	// Queues bounds the number of queues whose names the key may create, no matter who created them. At the limit,
	// CreateQueue fails.
	Queues int
}

// Callers holds the accepted access keys and their usage. It is immutable.
type Callers struct {
	Verifier *sigv4.Verifier
	use      map[string]*KeyUse // by access key ID; only keys with limits
}

// newCallers builds the set of access keys. A key whose limits are unchanged keeps its usage from the previous set.
// It returns nil without a verifier.
func newCallers(v *sigv4.Verifier, limits map[string]KeyLimits, before *Callers) *Callers {
	if v == nil {
		return nil
	}
	c := &Callers{Verifier: v, use: make(map[string]*KeyUse, len(limits))}
	for id, l := range limits {
		if before != nil && before.use[id] != nil && before.use[id].limits == l {
			c.use[id] = before.use[id]
			continue
		}
		u := &KeyUse{limits: l}
		if l.RequestsPerSecond > 0 {
			u.rate = rate.NewLimiter(rate.Limit(l.RequestsPerSecond), l.RequestsPerSecond)
		}
		c.use[id] = u
	}
	return c
}

// UseOf returns the usage of an access key, or nil if the key has no limits.
func (c *Callers) UseOf(accessKeyID string) *KeyUse { return c.use[accessKeyID] }

// SetKeys replaces the accepted access keys and their limits for subsequent requests. A nil verifier turns
// authentication off.
func (g *Guard) SetKeys(v *sigv4.Verifier, limits map[string]KeyLimits) {
	g.callers.Store(newCallers(v, limits, g.callers.Load()))
}

// Callers returns the accepted access keys, or nil without authentication.
func (g *Guard) Callers() *Callers { return g.callers.Load() }

// KeyUse is the current usage of one access key. A nil KeyUse has no limits.
type KeyUse struct {
	limits KeyLimits
	rate   *rate.Limiter // nil = no limit
	bytes  atomic.Int64

	queues, topics creations // topics includes subscriptions
}

// Admit counts a request with a body of n bytes, or returns the limit that it exceeds. The caller
// frees the bytes with Leave.
func (u *KeyUse) Admit(n int64, now time.Time) error {
	if u == nil {
		return nil
	}
	if u.rate != nil && !u.rate.AllowN(now, 1) {
		return api.Errorf(api.RequestThrottled, "Rate limit (%d requests per second) exceeded for this access key. Try again later.", u.limits.RequestsPerSecond)
	}
	if taken := u.bytes.Add(n); u.limits.RequestBytes > 0 && taken > u.limits.RequestBytes {
		u.bytes.Add(-n)
		return api.Errorf(api.RequestThrottled, "Limit on requests in flight (%d bytes) exceeded for this access key. Try again later.", u.limits.RequestBytes)
	}
	return nil
}

// Leave frees the bytes of a request that Admit has counted.
func (u *KeyUse) Leave(n int64) {
	if u != nil {
		u.bytes.Add(-n)
	}
}

// creations holds the names that an access key's requests are currently creating. A name appears in the catalog
// before its request ends, so limits count distinct names to avoid counting a name twice.
type creations struct {
	mu    sync.Mutex
	names []string // one for each request in flight
}

// begin registers a name as being created until done is called, and returns all registered names. The caller must read
// the catalog afterwards, so that it misses no creation that ends meanwhile.
func (c *creations) begin(name string) (all map[string]bool, done func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names = append(c.names, name)
	all = make(map[string]bool, len(c.names))
	for _, other := range c.names {
		all[other] = true
	}
	return all, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		i := slices.Index(c.names, name)
		c.names = slices.Delete(c.names, i, i+1)
	}
}

// ReserveQueue counts a queue that is being created against the key's queue limit until done is
// called. It fails if the limit is reached. An existing queue needs no reservation.
func (g *Guard) ReserveQueue(c *Request, name string) (done func(), err error) {
	if c.isFromNobody() {
		return nil, errNobody
	}
	name = g.Canonical(name)
	if c.Use == nil || c.Use.limits.Queues == 0 || g.opts.Catalog.Has(name) {
		return func() {}, nil
	}
	limit := c.Use.limits.Queues
	counted, done := c.Use.queues.begin(name)
	for _, existing := range g.opts.Catalog.Select("", limit+1, func(q catalog.Queue) bool { return c.Caller.Allows("CreateQueue", q.Name) }) {
		counted[existing] = true
	}
	if len(counted) > limit {
		done()
		return nil, api.Errorf(api.OverLimit, "Queue limit (%d) reached for this access key.", limit)
	}
	return done, nil
}

// ReserveTopic counts a new SNS topic or, if a queue is given, a new subscription against the access key's limit until done
// is called. Both use up the server's queue limit, so KeyLimits.Queues also bounds their sum, separately from the key's
// queues. The sum covers the key's topics, their subscriptions, and its principal's subscriptions to other topics.
func (g *Guard) ReserveTopic(ctx context.Context, c *Request, topic, queue string) (done func(), err error) {
	if c.isFromNobody() {
		return nil, errNobody
	}
	if c.Use == nil || c.Use.limits.Queues == 0 {
		return func() {}, nil
	}
	name := entry.Topic(topic)
	if queue != "" {
		name = entry.Subscription(topic, queue)
	}
	counted, done := c.Use.topics.begin(name)
	exists, err := g.countEntries(ctx, c, name, counted)
	if limit := c.Use.limits.Queues; err == nil && !exists && len(counted) > limit {
		err = api.Errorf(api.OverLimit, "Limit on topics and subscriptions (%d) reached for this access key.", limit)
	}
	if err != nil {
		done()
		return nil, err
	}
	return done, nil
}

// countEntries adds the SNS topics and subscriptions that count toward the caller's limit to the given set. It also
// reports whether the named one exists.
func (g *Guard) countEntries(ctx context.Context, c *Request, name string, counted map[string]bool) (exists bool, err error) {
	if err := g.opts.Catalog.Await(ctx); err != nil {
		return false, err
	}
	principal := g.CallerARN(c)
	for _, prefix := range []string{entry.Topics, entry.Subscriptions} {
		for _, q := range g.opts.Catalog.SNS().List(prefix, "", math.MaxInt) {
			topic, _ := entry.Split(q.Name)
			inPrefixes := c.Caller.Allows("sns:CreateTopic", topic) || c.Caller.Allows("sns:Subscribe", topic)
			if inPrefixes || q.Attributes[sns.AttrPrincipal] == principal {
				counted[q.Name] = true
			}
			exists = exists || q.Name == name
		}
	}
	return exists, nil
}
