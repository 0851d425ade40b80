package gateway

import (
	"log/slog"
	"maps"
	"regexp"
	"sync"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/internal/policy"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// policies checks the policies of queues and SNS topics when they are set, and compiles the stored ones.
type policies struct {
	opts    *Options
	names   broker.Names
	regions *regexp.Regexp // matches the ARN of a queue or topic up to its region

	mu       sync.RWMutex
	compiled map[string]compiledPolicy // by the name of the catalog entry
	pruneAt  int                       // size of compiled at which deleted entries are removed
}

type compiledPolicy struct {
	text string
	*policy.Policy
}

func newPolicies(o *Options) *policies {
	return &policies{
		opts: o, names: broker.Names{Region: o.Region, Account: o.Account},
		regions: regexp.MustCompile(`(arn:aws:s[qn]s:)[a-z0-9-]+:`), compiled: map[string]compiledPolicy{},
	}
}

// policyFor makes a queue or topic the resource of a request, and returns its policy.
func (p *policies) policyFor(r *policy.Request, q *catalog.Queue) *policy.Policy {
	service := "sqs"
	text := q.Attributes[api.AttrPolicy]
	r.Resource = p.names.ARN(q.Name)
	r.ResourceTags = q.Tags
	if topic, _ := entry.Split(q.Name); topic != "" {
		service = sns.Service
		r.Resource = sns.TopicARN(r.Region, r.Account, topic)
	}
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
	if !p.opts.StrictARNs { // as elsewhere, an ARN of the client's region names this server's resource
		text = p.regions.ReplaceAllString(text, "${1}"+p.opts.Region+":")
	}
	var err error
	if cached.Policy, err = policy.Compile(service, text); err != nil && len(cached.Statements) > 0 {
		p.opts.Logger.Warn("stored policy is invalid; the invalid part matches in a Deny, and never in an Allow",
			slog.String("resource", r.Resource), slog.Any("error", err))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.compiled[q.Name] = cached
	if len(p.compiled) >= p.pruneAt {
		maps.DeleteFunc(p.compiled, func(name string, _ compiledPolicy) bool {
			_, _, isTopic := p.opts.Catalog.SNS().Look(name)
			return !isTopic && !p.opts.Catalog.Has(name)
		})
		p.pruneAt = 2 * len(p.compiled)
	}
	return cached.Policy
}
