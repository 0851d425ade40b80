package auth

import (
	"log/slog"
	"math"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// maxNamedPolicies bounds how many stored policies warnOfStored logs individually. Changing --account can
// make all of them mismatch.
const maxNamedPolicies = 100

func queuesAndTopics(c *catalog.Catalog) []catalog.Queue {
	return slices.Concat(c.Entries("", "", math.MaxInt), c.SNS().List(entry.Topics, "", math.MaxInt))
}

// warnOfStored logs the stored policies that do not fit the server's ARNs or access keys, as after a change of the account.
func (p *Policies) warnOfStored(all []catalog.Queue) {
	if p.opts.Policies == ModeOff {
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
		compiled, _ := p.previewed().compile(service, text) // An invalid policy can still be evaluated.
		p.warnOfUnknownPrincipals(arn, compiled)

		statements := p.unmatchable(arn, compiled)
		if len(statements) == 0 {
			continue
		}

		found++
		if found <= maxNamedPolicies {
			log.Warn("stored policy names another account or resource, so a statement may not match as intended; correct it if it was written for another server or --account",
				account, slog.String("resource", arn), slog.String("statements", joinClipped(statements)))
		}
	}

	if found > maxNamedPolicies {
		log.Warn("more stored policies name another account or resource", account, slog.Int("count", found-maxNamedPolicies))
	}
}

// unmatchable returns the statements of a resource's Policy that name only other accounts or resources.
func (p *Policies) unmatchable(arn string, compiled *policy.Policy) []string {
	statements := slices.Concat(compiled.Inapplicable(arn), compiled.OfOtherAccounts(p.opts.Account))
	slices.Sort(statements)
	return slices.Compact(statements)
}
