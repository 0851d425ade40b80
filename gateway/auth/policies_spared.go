package auth

import (
	"log/slog"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

// warnOfSpared logs the Deny statements of a queue's policy that the mode "deny" does not apply to SNS deliveries.
func (p *Policies) warnOfSpared(service, arn, text string) {
	if p.opts.Policies != ModeDeny || service != api.Service || text == "" {
		return
	}

	compiled, _ := p.compile(service, text) // An invalid policy can still be evaluated.
	names := joinClipped(compiled.Sparing("sns.amazonaws.com", "sqs:SendMessage"))
	if p.shouldWarn(arn+" for SNS", names) {
		p.opts.Logger.Warn("policy has a Deny that applies to callers but stops no SNS delivery, because it is invalid, or depends on another account or an unknown condition key",
			slog.String("resource", arn), slog.String("statements", names))
	}
}

func (p *Policies) warnOfStoredSpared(all []catalog.Queue) {
	for i := range all {
		service, arn := p.resourceOf(&all[i])
		p.warnOfSpared(service, arn, all[i].Attributes[api.AttrPolicy])
	}
}
