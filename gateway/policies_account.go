package gateway

import (
	"fmt"
	"maps"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
)

// CheckAccount returns an error if o.Account differs from the account that o.Catalog has recorded, and an enforced Deny
// names the recorded one. A declared policy counts instead of the stored one. The catalog's log must have been read.
// CheckAccount is meant for the sqsgate command.
func CheckAccount(o Options, queues []Declaration, topics []declared.Topic) error {
	o = o.withDefaults()
	recorded := o.Catalog.Account()
	if recorded == "" || recorded == o.Account || !o.enforcesPolicies() {
		return nil
	}

	p := newPolicies(&o)
	texts := make(map[string]string) // by the name of the catalog entry
	for _, q := range queuesAndTopics(o.Catalog) {
		texts[q.Name] = q.Attributes[api.AttrPolicy]
	}
	for _, q := range queues {
		if text, ok := q.Attributes[api.AttrPolicy]; ok {
			texts[p.canonicalName(q.Name)] = text
		}
	}
	for _, t := range topics {
		if text, ok := t.Attributes[sns.AttrPolicy]; ok {
			texts[entry.Topic(t.Name)] = text
		}
	}

	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if texts[name] == "" {
			continue
		}

		q := &catalog.Queue{Name: name}
		service, _ := p.resourceOf(q)
		compiled, _ := p.compile(service, texts[name]) // An invalid policy can still be evaluated.
		if statement := compiled.DenialNaming(recorded); statement != "" {
			return fmt.Errorf("the account was %s, which the Deny in %s of the Policy of %s names", recorded, statement, kindAndName(q))
		}
	}
	return nil
}
