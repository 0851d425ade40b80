package topicd

import (
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"golang.org/x/time/rate"
)

// Quotas are the limits of a YDB database. They apply to all callers, those of this process included.
// A zero field means no limit. Source: ydb/core/tx/schemeshard, schemeshard_path.cpp and ConsumeQuota.
type Quotas struct {
	// Paths limits directories, topics, tables and coordination nodes; a changefeed takes two. Shards limits tablets: a topic takes
	// one for each partition and one for its balancer, a table or a node takes one. Partitions limits the
	// partitions of all topics. An operation beyond any of them fails with PRECONDITION_FAILED, and partitions stop splitting.
	Paths, Shards, Partitions int
	// Consumers is an administrator's limit on the consumers of each topic (MaxReadRulesCountPerTopic). Creating or
	// altering a topic with more fails with BAD_REQUEST. No profile sets it.
	Consumers int
	// SchemaOperations limits the calls that create, alter or drop topics, directories and nodes, including
	// calls that fail or change nothing. A call beyond any of the limits fails with OVERLOADED.
	SchemaOperations []RateLimit
}

// RateLimit is a token bucket that holds Count tokens and refills completely in the time Per.
type RateLimit struct {
	Count int
	Per   time.Duration
}

// schemaMethods returns the calls that are schema operations.
func schemaMethods() []string {
	return []string{"CreateTopic", "AlterTopic", "DropTopic", "MakeDirectory", "RemoveDirectory", "CreateNode", "AlterNode", "DropNode"}
}

// SetQuotas replaces the quotas of the server, initially those of its profile, and refills the buckets of schema
// operations. It must be called after New.
func (c *Control) SetQuotas(q Quotas) { c.server.Load().quotas.set(q) }

// SchemaOperations returns how many schema operations have arrived, regardless of their outcome.
func (c *Control) SchemaOperations() int {
	n := 0
	for _, method := range schemaMethods() {
		n += c.Calls(method)
	}
	return n
}

// databaseQuotas enforces Quotas.
type databaseQuotas struct {
	mu      sync.Mutex
	limits  Quotas
	buckets []*rate.Limiter
}

func (q *databaseQuotas) set(limits Quotas) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.limits = limits
	q.buckets = nil
	for _, l := range limits.SchemaOperations {
		q.buckets = append(q.buckets, rate.NewLimiter(rate.Limit(float64(l.Count)/l.Per.Seconds()), l.Count))
	}
}

// charge takes a token from every bucket if the method is a schema operation. A rejected call takes none.
func (q *databaseQuotas) charge(method string) error {
	if !slices.Contains(schemaMethods(), method) {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if slices.ContainsFunc(q.buckets, func(b *rate.Limiter) bool { return b.TokensAt(now) < 1 }) {
		return schemeFailure(Ydb.StatusIds_OVERLOADED, "StatusQuotaExceeded", "Request exceeded a limit on the number of schema operations, try again later.")
	}
	for _, b := range q.buckets {
		b.AllowN(now, 1)
	}
	return nil
}

// admitConsumers rejects a topic with too many consumers. Source: ydb/core/persqueue/public/schema/validation.cpp,
// ValidateConsumersConfig.
func (q *databaseQuotas) admitConsumers(cfg *topicConfig) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := q.limits.Consumers; n > 0 && len(cfg.Consumers) > n {
		return badRequest("Count of consumers with service type 'data-streams' is limited for %d for stream\n", n)
	}
	return nil
}

// admit rejects growth beyond the limits.
func (q *databaseQuotas) admit(used, more usage) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return checkLimits(
		limit{"paths count limit exceeded", "paths", used.paths, more.paths, q.limits.Paths},
		limit{"shards count limit exceeded (in subdomain)", "shards", used.shards, more.shards, q.limits.Shards},
		limit{"data stream shards limit exceeded", "data stream shards", used.partitions, more.partitions, q.limits.Partitions},
	)
}
