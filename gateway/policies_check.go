package gateway

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/internal/policy"
	"sqsgate/gateway/sns"
)

// sqsService is the prefix of the actions on queues in a policy.
const sqsService = "sqs"

// check reviews the Policy that is about to be set on a queue or topic of a service. An empty text means
// none. A defect is an error only if policies are enforced. Parts that can have no effect are logged.
func (p *policies) check(service, name, text string) error {
	if text == "" {
		return nil
	}
	arn := p.queueARN(name)
	if service == sns.Service {
		arn = sns.TopicARN(p.opts.Region, p.opts.Account, name)
	}
	compiled, defect := policy.CompileWith(service, text, p.canonicalARN)
	if defect != nil && p.opts.Policies == policiesEnforce {
		return policyError(service, defect)
	}
	if defect != nil {
		p.warn("policy is invalid, and --auth-policies enforce would reject it", arn, "error", defect.Error())
	}
	if keys := compiled.AbsentKeys(p.constants); len(keys) > 0 {
		p.warn("policy has condition keys that no request has; correct them, or set --auth-condition-keys", arn, "keys", strings.Join(keys, ", "))
	}
	if names := compiled.Inapplicable(arn); len(names) > 0 {
		p.warn("policy has statements whose Resource cannot match its own queue or topic", arn, "statements", strings.Join(names, ", "))
	}
	hasDeny := slices.ContainsFunc(compiled.Statements, func(s policy.Statement) bool { return s.Deny })
	if hasDeny && p.opts.Policies == policiesOff && p.opts.Auth != nil {
		p.opts.Logger.Warn("policy has a Deny that is not enforced; set --auth-policies enforce", slog.String("service", service), slog.String("name", name))
	}
	return nil
}

// warn logs a finding in the policy of a resource, unless it was logged recently.
func (p *policies) warn(message, arn, key, value string) {
	value = fmt.Sprintf("%.1000s", value)
	if p.warned.ShouldLog(fmt.Errorf("%s %s %s", arn, key, value)) {
		p.opts.Logger.Warn(message, slog.String("resource", arn), slog.String(key, value))
	}
}

// checkEnforceable rejects a Policy that has a defect. An empty text means none.
func checkEnforceable(service, text string) error {
	if _, defect := policy.Compile(service, text); defect != nil && text != "" {
		return policyError(service, defect)
	}
	return nil
}

// policyError returns the error with which a service rejects a Policy.
func policyError(service string, defect error) error {
	if service == sns.Service {
		return sns.Invalid("Policy: %s.", defect)
	}
	return api.Errorf(api.InvalidAttributeValue, "Invalid value for the parameter %s. Reason: %s.", api.AttrPolicy, defect)
}
