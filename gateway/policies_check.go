package gateway

import (
	"log/slog"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/internal/policy"
	"sqsgate/gateway/sns"
)

// sqsService is the prefix of the actions on queues in a policy.
const sqsService = "sqs"

// check reviews the Policy that is about to be set on a queue or topic of a service. An empty text means none.
func (p *policies) check(service, name, text string) error {
	if text == "" {
		return nil
	}
	compiled, defect := policy.Compile(service, text)
	if defect != nil && p.opts.Policies == policiesEnforce {
		if service == sns.Service {
			return sns.Invalid("Policy: %s.", defect)
		}
		return api.Errorf(api.InvalidAttributeValue, "Invalid value for the parameter %s. Reason: %s.", api.AttrPolicy, defect)
	}
	hasDeny := slices.ContainsFunc(compiled.Statements, func(s policy.Statement) bool { return s.Deny })
	if hasDeny && p.opts.Policies == policiesOff && p.opts.Auth != nil {
		p.opts.Logger.Warn("policy has a Deny that is not enforced; set --auth-policies enforce", slog.String("service", service), slog.String("name", name))
	}
	return nil
}
