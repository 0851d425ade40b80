package auth

import (
	"fmt"
	"log/slog"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/sns"
)

// Check reviews the Policy that is about to be set on a queue or topic of a service. An empty text means none. An
// invalid part is rejected only if the mode would apply it. Parts that can have no effect are logged.
func (p *Policies) Check(service, name, text string) error {
	if text == "" {
		return nil
	}
	arn := p.queueARN(name)
	if service == sns.Service {
		arn = sns.TopicARN(p.opts.Region, p.opts.Account, name)
	}
	if err := p.CheckEnforceable(service, text); err != nil {
		return err
	}

	p.warnOfSpared(service, arn, text)

	compiled, defect := policy.CompileWith(service, text, p.canonicalARN)
	log := p.opts.Logger.With(slog.String("resource", arn))
	if defect != nil && p.shouldWarn(arn, defect.Error()) {
		log.Warn("policy is invalid, and --auth-policies enforce would reject it", slog.Any("error", defect))
	}
	if keys := joinClipped(compiled.AbsentKeys(p.constants)); p.shouldWarn(arn, keys) {
		log.Warn("policy has condition keys that no request has; correct them, or set --auth-condition-keys", slog.String("keys", keys))
	}
	if names := joinClipped(compiled.Inapplicable(arn)); p.shouldWarn(arn, names) {
		log.Warn("policy has statements whose Resource cannot match its own queue or topic", slog.String("statements", names))
	}
	p.warnOfUnknownPrincipals(arn, compiled)
	if compiled.HasDeny() && p.opts.Policies == ModeOff && p.opts.HasKeys {
		p.opts.Logger.Warn("policy has a Deny that is not enforced; set --auth-policies deny or enforce", slog.String("service", service), slog.String("name", name))
	}
	return nil
}

// warnOfUnknownPrincipals logs the principals in a Deny that no access key has, because a misspelled name protects nothing.
func (p *Policies) warnOfUnknownPrincipals(arn string, compiled *policy.Policy) {
	if p.callers == nil || p.opts.Policies == ModeOff {
		return
	}
	keys := p.callers()
	if keys == nil {
		return
	}

	names := joinClipped(compiled.UnknownInDenials(p.opts.Account, keys.Verifier.HasPrincipal))
	if names != "" && p.warnedOfPrincipals.ShouldLog(fmt.Errorf("%s: %s", arn, names)) {
		p.opts.Logger.Warn("policy has a Deny that names a principal that no access key has; correct the name, or add the key",
			slog.String("resource", arn), slog.String("principals", names))
	}
}

// shouldWarn reports whether to log a finding about a resource's policy: it must be non-empty and not logged recently.
func (p *Policies) shouldWarn(arn, finding string) bool {
	return finding != "" && p.warned.ShouldLog(fmt.Errorf("%s: %s", arn, finding))
}

// joinClipped joins names from a policy to a text of bounded length.
func joinClipped(names []string) string { return fmt.Sprintf("%.1000s", strings.Join(names, ", ")) }

// CheckEnforceable rejects a Policy that the mode cannot apply as written. An empty text means no policy.
func (p *Policies) CheckEnforceable(service, text string) error {
	if text == "" || !p.opts.enforcesPolicies() {
		return nil
	}
	if _, defect := p.compile(service, text); defect != nil {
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
