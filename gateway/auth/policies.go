package auth

import (
	"log/slog"
	"maps"
	"sync"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/repeats"
	"sqsgate/internal/sns/entry"
)

// Policies checks the policies of queues and SNS topics when they are set, and compiles the stored ones.
type Policies struct {
	opts        *Options // Its mode is never "audit".
	names       broker.Names
	constants   policy.Constants
	subscribers topics.Subscribers
	warned      repeats.Line // limits repeated warnings: a client may call CreateQueue for every message
	// warnedOfSharing limits the warnings about shared YDB topics. It is separate from warned, so that a topic with
	// many queues cannot suppress the other warnings.
	warnedOfSharing repeats.Line
	// warnedOfPrincipals does the same for the principals that no access key has.
	warnedOfPrincipals repeats.Line
	// callers returns the current access keys, or nil without authentication. Only a Guard sets it.
	callers func() *Callers
	preview *Policies // nil except in the mode "audit"; see preview.go

	mu       sync.RWMutex
	compiled map[string]compiledPolicy // by the name of the catalog entry
	pruneAt  int                       // cache size at which the policies of deleted entries are evicted
}

type compiledPolicy struct {
	text string
	*policy.Policy
}

// NewPolicies returns the Policies of a server with the options o.
func NewPolicies(o Options) *Policies {
	if o.Policies == ModeAudit {
		p := NewPolicies(o.inMode(ModeDeny))
		p.preview = NewPolicies(o.inMode(ModeEnforce))
		return p
	}

	o = o.withDefaults()
	constants, _ := policy.ParseConstants(o.ConditionKeys) // The caller has checked the keys
	return &Policies{opts: &o, names: o.names(), constants: constants, subscribers: topics.SubscribersIn(o.Catalog), compiled: map[string]compiledPolicy{}}
}

// Names returns the names from which the server's ARNs are built.
func (p *Policies) Names() *broker.Names { return &p.names }

// resourceOf returns the service and the ARN of a queue or SNS topic.
func (p *Policies) resourceOf(q *catalog.Queue) (service, arn string) {
	if topic, _ := entry.Split(q.Name); topic != "" {
		return sns.Service, sns.TopicARN(p.opts.Region, p.opts.Account, topic)
	}
	return api.Service, p.names.ARN(q.Name)
}

// compile returns the statements of a policy that the mode evaluates, and their first defect. The Policy is usable
// even after an error.
func (p *Policies) compile(service, text string) (*policy.Policy, error) {
	compiled, defect := policy.CompileWith(service, text, p.canonicalARN)
	if p.opts.Policies == ModeDeny {
		compiled, defect = compiled.OnlyDenials()
		compiled.SpareUndecidable(p.opts.Account, p.constants)
	}
	return compiled, defect
}

// policyFor returns the compiled policy of the queue or SNS topic q. It also fills in the resource, its tags and the
// configured condition keys in r.
func (p *Policies) policyFor(r *policy.Request, q *catalog.Queue) *policy.Policy {
	service, arn := p.resourceOf(q)
	text := q.Attributes[api.AttrPolicy]
	r.Resource = arn
	r.ResourceTags = q.Tags
	r.Constants = p.constants
	if text == "" {
		return new(policy.Policy)
	}
	p.mu.RLock()
	cached := p.compiled[q.Name]
	p.mu.RUnlock()
	if cached.text == text {
		return cached.Policy
	}

	cached.text = text
	var err error
	if cached.Policy, err = p.compile(service, text); err != nil && len(cached.Statements) > 0 {
		p.opts.Logger.Warn("stored policy is invalid; the invalid part can deny access, but never grants it",
			slog.String("resource", r.Resource), slog.Any("error", err))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.compiled[q.Name] = cached
	if len(p.compiled) >= p.pruneAt {
		maps.DeleteFunc(p.compiled, func(name string, _ compiledPolicy) bool {
			_, _, isTopic := p.opts.Catalog.SNS().Cached(name)
			return !isTopic && !p.opts.Catalog.Has(name)
		})
		p.pruneAt = 2 * len(p.compiled)
	}
	return cached.Policy
}
