package gateway

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"sqsgate/codec"
	"sqsgate/gateway/api"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/request"
)

// checkRedrive checks that the target of a queue's RedrivePolicy exists, has the queue's type and allows it as a
// source, and that the caller may write to it. value is the policy as the client sent it, which errors quote; "" means
// no policy.
func (s *Server) checkRedrive(ctx context.Context, c *request.Call, source string, fifo bool, value string) error {
	if value == "" {
		return nil
	}

	policy, err := api.ParseRedrive(value)
	if err != nil {
		return err
	}
	name := s.broker.NameOfARN(policy.TargetARN)
	if name == "" {
		return api.RedriveTargetMalformed(value)
	}
	if reason := s.guard.Policies.ForeignARN(c.Auth(), policy.TargetARN); reason != "" {
		return api.InvalidValue(api.AttrRedrivePolicy, value, "Dead letter target does not exist. "+reason)
	}

	// Authorization precedes the lookup, which reveals whether the target exists and can create it.
	err = s.guard.CheckLastingWrite(c.Auth(), auth.LastingWrite{From: &catalog.Queue{Name: source}, To: name, SourceInPolicies: true})
	if errors.Is(err, auth.ErrOwnTopic) || errors.Is(err, auth.ErrRepublished) {
		return s.loopError(c, source, name, value, err)
	}
	if err != nil {
		return err
	}

	target, err := s.lookup(ctx, c, name)
	switch {
	case errors.Is(err, catalog.ErrNotFound), errors.Is(err, catalog.ErrInvalidName):
		return api.RedriveTargetMissing(value)
	case err != nil:
		return err
	}

	unwritable := broker.Unwritable(&target.Queue)
	switch {
	case unwritable != "":
		return api.InvalidValue(api.AttrRedrivePolicy, value, "The dead-letter target is "+unwritable+".")
	case target.FIFO != fifo:
		return api.RedriveTargetType(value)
	case !api.RedriveAdmitsAny(target.Attributes[api.AttrRedriveAllowPolicy], func(arn string) bool {
		return s.broker.NameOfARN(arn) == s.guard.Canonical(source) && s.guard.Policies.ForeignARN(c.Auth(), arn) == ""
	}):
		return api.RedriveRejected(policy)
	}

	s.warnOfCodecs(ctx, source, target.Name)
	return nil
}

// loopError rejects a RedrivePolicy whose dead letters would return to the source queue. It tolerates one that is
// already stored or comes from the configuration, so that servers and clients still start. Such a policy has no effect.
func (s *Server) loopError(c *request.Call, source, target, value string, cause error) error {
	stored, _ := s.catalog.Cached(source)
	switch {
	case c.Caller.IsServer(), s.broker.RedrivesTo(target)(stored):
		return nil
	case errors.Is(cause, auth.ErrRepublished):
		return api.InvalidValue(api.AttrRedrivePolicy, value, "An SNS topic delivers the messages of the dead-letter target to the queue, so the queue would get each dead letter again.")
	case s.guard.Canonical(source) == s.guard.Canonical(target):
		return api.RedriveToItself(value)
	}
	return api.InvalidValue(api.AttrRedrivePolicy, value, "The dead-letter target shares the queue's YDB topic, so the queue would get each dead letter again.")
}

// warnOfCodecs logs a warning if the topic of a dead-letter queue does not accept every codec
// that a queue uses. Messages in other codecs stay in the source queue.
func (s *Server) warnOfCodecs(ctx context.Context, source, target string) {
	codecs, err := s.catalog.Codecs(ctx, target)
	acceptsMoves := slices.Contains(codecs, codec.Raw) && slices.Contains(codecs, codec.Envelope)
	if err != nil || len(codecs) == 0 || acceptsMoves {
		return
	}
	s.opts.Logger.LogAttrs(ctx, slog.LevelWarn, "dead-letter queue's topic does not accept all codecs; messages in other codecs will not be moved",
		slog.String("queue", source), slog.String("dead_letter_queue", target), slog.Any("codecs", codecs))
}
