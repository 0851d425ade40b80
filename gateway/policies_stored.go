package gateway

import (
	"fmt"
	"log/slog"
	"math"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/policy"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
)

// maxNamedPolicies bounds how many stored policies warnOfStored logs individually. Changing --account can
// make all of them mismatch.
const maxNamedPolicies = 100

// CheckStoredPolicies returns an error if o.Catalog, which must be loaded, has a Deny that was written for an account
// other than o.Account. It ignores the policies that the declarations replace. It is meant for the sqsgate command.
//
// A server with the options o accepts no such Deny, so a client cannot keep it from starting.
func CheckStoredPolicies(o Options, queues []Declaration, topics []declared.Topic) error {
	o = o.withDefaults()
	p := newPolicies(&o)
	if !p.rejectsForeignDenials() {
		return nil
	}

	replaced := make(map[string]bool)
	for _, q := range queues {
		_, replaced[p.canonicalName(q.Name)] = q.Attributes[api.AttrPolicy]
	}
	for _, t := range topics {
		_, replaced[entry.Topic(t.Name)] = t.Attributes[sns.AttrPolicy]
	}

	all := queuesAndTopics(o.Catalog)
	for i := range all {
		q := &all[i]
		text := q.Attributes[api.AttrPolicy]
		if text == "" || replaced[q.Name] {
			continue
		}

		service, _ := p.resourceOf(q)
		compiled, _ := policy.CompileWith(service, text, p.canonicalARN) // Other defects fail closed.
		if err := compiled.CloseForeignDenials(o.Account); err != nil {
			return fmt.Errorf("the stored Policy of %s cannot be enforced: %w", kindAndName(q), err)
		}
	}
	return nil
}

func queuesAndTopics(c *catalog.Catalog) []catalog.Queue {
	return slices.Concat(c.Entries("", "", math.MaxInt), c.SNS().List(entry.Topics, "", math.MaxInt))
}

// warnOfStored logs the stored policies that do not fit the server's ARNs or access keys, as after a change of the account.
func (p *policies) warnOfStored(all []catalog.Queue) {
	if p.opts.Policies == policiesOff {
		return
	}

	log := p.opts.Logger
	account := slog.String("account", p.opts.Account)
	found := 0
	for i := range all {
		text := all[i].Attributes[api.AttrPolicy]
		if text == "" {
			continue
		}
		service, arn := p.resourceOf(&all[i])
		compiled, _ := p.compile(service, text) // An invalid policy can still be evaluated.
		p.warnOfUnknownPrincipals(arn, compiled)

		statements := p.unmatchable(arn, compiled)
		if len(statements) == 0 {
			continue
		}

		found++
		if found <= maxNamedPolicies {
			log.Warn("stored policy names another account or resource, so even a Deny may not apply; restore --account, or correct the policy",
				account, slog.String("resource", arn), slog.String("statements", joinClipped(statements)))
		}
	}

	if found > maxNamedPolicies {
		log.Warn("more stored policies name another account or resource", account, slog.Int("count", found-maxNamedPolicies))
	}
}

// unmatchable returns the statements of a resource's Policy that name only other accounts or resources.
func (p *policies) unmatchable(arn string, compiled *policy.Policy) []string {
	statements := slices.Concat(compiled.Inapplicable(arn), compiled.OfOtherAccounts(p.opts.Account))
	slices.Sort(statements)
	return slices.Compact(statements)
}
