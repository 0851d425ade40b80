package declare

import (
	"sqsgate/gateway/api"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
)

// CheckPolicies validates the Policy attributes in the configuration as a server with the options o does. It
// returns the same errors as DeclareAll.
func CheckPolicies(o auth.Options, queues []Queue, topics []declared.Topic) error {
	p := auth.NewPolicies(o)
	for _, q := range queues {
		if err := p.CheckEnforceable(api.Service, q.Attributes[api.AttrPolicy]); err != nil {
			return &QueueError{q.Name, err}
		}
	}
	for _, t := range topics {
		if err := p.CheckEnforceable(sns.Service, t.Attributes[sns.AttrPolicy]); err != nil {
			return &declared.Error{Topic: t.Name, Err: err}
		}
	}
	return nil
}

// Warnings returns what [auth.Policies.LogWarnings] would log about shared YDB topics for a server that has only the
// declared queues and topics. It uses only o.Policies and the options from which ARNs are built.
func Warnings(o auth.Options, queues []Queue, topics []declared.Topic) []string {
	subscribed := make(map[string][]string)
	for _, t := range topics {
		name := entry.Topic(t.Name)
		for _, s := range t.Subscriptions {
			subscribed[name] = append(subscribed[name], s.Queue)
		}
	}
	return auth.SharingWarnings(o, asEntries(auth.NewPolicies(o), queues, topics), subscribed)
}

// asEntries returns the names and the attributes of the declarations as catalog entries.
func asEntries(p *auth.Policies, queues []Queue, topics []declared.Topic) (all []catalog.Queue) {
	for _, q := range queues {
		all = append(all, catalog.Queue{Name: p.CanonicalName(q.Name), Attributes: q.Attributes})
	}
	for _, t := range topics {
		all = append(all, catalog.Queue{Name: entry.Topic(t.Name), Attributes: t.Attributes})
	}
	return all
}
