package auth

import (
	"errors"
	"log/slog"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
)

// The mode "audit" is the mode "deny" with a preview: a second Guard in the mode "enforce", whose verdicts are only
// reported. So it cannot be weaker than "deny", and no other file needs to know it.

// previewRequest reports it if the mode "enforce" would not decide a demand as it has been decided.
func (g *Guard) previewRequest(c *Request, d *demand, key coverage, applied verdict) {
	if g.preview == nil || !g.applies(c) {
		return
	}

	v, err := g.preview.decideCached(c, d, key)
	if err == nil && v.allowed != applied.allowed { // A failure of the preview must not fail the request.
		g.reportPreview("request", v)
	}
}

// previewDelivery returns the access for an allowed delivery, which is reported if the mode "enforce" would deny it.
func (g *Guard) previewDelivery(topicARN string, q, onPath *catalog.Queue) fanout.Access {
	v := g.preview.newDelivery(topicARN, q, onPath).decide(g.opts.Now())
	if v.allowed {
		return fanout.Access{}
	}
	return fanout.Access{Denial: errors.New(v.reason), Report: func() { g.reportPreview("delivery", v) }}
}

// reportPreview counts a verdict that is not applied, and logs it unless it was logged recently.
func (g *Guard) reportPreview(kind string, v verdict) {
	g.decisions.WithLabelValues(ModeAudit, kind, v.effect()).Inc()
	if g.preview.logged.ShouldLog(errors.New(v.reason)) {
		g.opts.Logger.Warn("policy would change the decision if it were enforced",
			slog.String("kind", kind), slog.String("effect", v.effect()), slog.String("reason", v.reason))
	}
}

// previewed returns the Policies for the warnings about what a policy would do: in the mode "audit" those of "enforce",
// and otherwise p.
func (p *Policies) previewed() *Policies {
	if p.preview != nil {
		return p.preview
	}
	return p
}
