package auth

import (
	"fmt"
	"maps"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// CheckAccount returns an error if the server's account differs from the one that the catalog has recorded, and an
// enforced Deny names the recorded one. The policy of a declared queue or SNS topic counts instead of the stored one.
// The catalog's log must have been read.
func (p *Policies) CheckAccount(declared []catalog.Queue) error {
	o := p.opts
	recorded := o.Catalog.Account()
	if recorded == "" || recorded == o.Account || !o.enforcesPolicies() {
		return nil
	}

	texts := make(map[string]string) // by the name of the catalog entry
	for _, q := range queuesAndTopics(o.Catalog) {
		texts[q.Name] = q.Attributes[api.AttrPolicy]
	}
	for _, q := range declared {
		if text, ok := q.Attributes[api.AttrPolicy]; ok {
			texts[q.Name] = text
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
			return fmt.Errorf("the account was %s, which the Deny in %s of the Policy of %s names", recorded, statement, entry.Describe(q.Name))
		}
	}
	return nil
}
