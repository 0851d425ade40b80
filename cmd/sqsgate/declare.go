package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"time"

	"sqsgate/config"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/retry"
)

// declareRetry is the interval between attempts to create the declared queues and topics.
const declareRetry = 2 * time.Second

// embeddedDeclareWait bounds the wait for the first attempt with the embedded server. That server is reachable, so the
// attempt is slow only if there are thousands of declarations.
const embeddedDeclareWait = time.Minute

// declarations validates and converts the declared queues. It also checks the policies of the declared
// topics. The error is a *config.Error.
func declarations(cfg config.Config) ([]declare.Queue, error) {
	all := make([]declare.Queue, len(cfg.Queues))
	for i, q := range cfg.Queues {
		all[i] = declare.Queue{Name: q.Name, Attributes: q.Attributes, Tags: q.Tags}
	}
	err := declare.Check(all)
	if err == nil {
		err = declare.CheckPolicies(reviewOptions(cfg), all, cfg.SNSTopics)
	}
	if err != nil {
		return nil, declarationError(err)
	}
	return all, nil
}

// declarationWarnings returns the warnings about the declared policies. The declarations must be valid.
func declarationWarnings(cfg config.Config) []string {
	queues, _ := declarations(cfg)
	return declare.Warnings(reviewOptions(cfg), queues, cfg.SNSTopics)
}

// reviewDeclarations warns of denied subscriptions, and of conflicts with the stored catalog unless that is nil.
// The declarations must be valid.
func reviewDeclarations(ctx context.Context, cfg config.Config, stored *catalog.Catalog, warn func(string)) {
	queues, _ := declarations(cfg)
	options := reviewOptions(cfg)
	options.Catalog = stored
	for _, text := range declare.Review(ctx, options, queues, cfg.SNSTopics) {
		warn(text)
	}
}

// checkTargets rejects a declared subscription that serve would reject, because its queue is only a consumer. The
// declarations must be valid.
func checkTargets(ctx context.Context, cfg config.Config, stored *catalog.Catalog) error {
	queues, _ := declarations(cfg)
	options := reviewOptions(cfg)
	options.Catalog = stored
	return declare.CheckTargets(ctx, options, queues, cfg.SNSTopics)
}

// checkChange rejects settings that differ from the recorded ones in a way that would disconnect a subscription or lift
// a Deny. The error is a *catalog.SettingsError. The declarations must be valid.
func checkChange(cfg config.Config, stored *catalog.Catalog) error {
	queues, _ := declarations(cfg)
	options := reviewOptions(cfg)
	options.Catalog = stored
	err := declare.CheckChange(options, queues, cfg.SNSTopics)
	if err == nil {
		return nil
	}

	setting, value := changedSetting(cfg, stored)
	remedy := "restore --" + setting
	if stored.Renames() {
		remedy = "restore --queue-root and --consumer"
	}
	switch _, renamed := errors.AsType[*declare.RenameError](err); {
	case renamed:
		remedy += ", unsubscribe, and subscribe the queue by its new name after the change"
	case errors.Is(err, auth.ErrSharedDenial):
		remedy += ", or keep clients away, start once with --auth-policies off, and give each of those its own Deny"
	default:
		remedy += ", and before you try again, store a Policy that holds under both settings, such as one that lists the old and the new ARNs"
	}
	return &catalog.SettingsError{Setting: setting, Value: value, Err: fmt.Errorf("%w; %s", err, remedy)}
}

// changedSetting returns the flag and the value of a setting that differs from the recorded one. There must be such a setting.
func changedSetting(cfg config.Config, stored *catalog.Catalog) (flag, value string) {
	recorded := stored.ARNSettings().CompletedBy(arnSettings(cfg))
	switch {
	case stored.Renames():
		return "change-settings-from", cfg.ChangeSettingsFrom
	case recorded.Account != cfg.Account:
		return "account", cfg.Account
	case recorded.Region != cfg.Region:
		return "region", cfg.Region
	}
	return "strict-arns", strconv.FormatBool(cfg.StrictARNs)
}

func arnSettings(cfg config.Config) catalog.ARNSettings {
	options := reviewOptions(cfg)
	return options.ARNSettings()
}

// admit runs once the catalog's log has been read, and before any queue is served.
func (p *gatewayProcess) admit(ctx context.Context) error {
	if err := checkChange(p.cfg, p.catalog); err != nil {
		return err
	}
	if err := p.markStore(ctx); err != nil {
		return err
	}
	if err := p.catalog.RecordARNSettings(ctx, arnSettings(p.cfg)); err != nil {
		p.log.Warn("the account and the region are not recorded yet, so the next start may see the former ones", slog.Any("error", err))
	}
	return nil
}

// reviewOptions returns the options on which the checks of declarations and policies depend.
func reviewOptions(cfg config.Config) auth.Options {
	return auth.Options{
		Policies: cfg.Auth.Policies, ConditionKeys: cfg.Auth.ConditionKeys,
		Region: cfg.Region, Account: cfg.Account, StrictARNs: cfg.StrictARNs, DefaultConsumer: cfg.Consumer,
	}
}

// declarationError converts an invalid declaration to a *config.Error. It returns nil for other
// errors.
func declarationError(err error) error {
	if bad, ok := errors.AsType[*declare.QueueError](err); ok {
		return &config.Error{Key: "queues", Value: bad.Queue, Err: withOnePeriod(bad.Err)}
	}
	if bad, ok := errors.AsType[*declared.Error](err); ok {
		return &config.Error{Key: "topics", Value: bad.Topic, Err: bad.Err}
	}
	return nil
}

// withOnePeriod corrects a message that ends in two periods because it reproduces a response of AWS.
func withOnePeriod(err error) error {
	if text, doubled := strings.CutSuffix(err.Error(), ".."); doubled && !strings.HasSuffix(text, ".") {
		return errors.New(text + ".")
	}
	return err
}

// holdClients leaves the connections to the SQS port in the listen queue until admit is called, because
// many scripts take any response as a sign that the declared queues exist. A gateway in front of a
// cluster holds none: its startup can be slow, and its clients can try another gateway.
func (p *gatewayProcess) holdClients() (admit func()) {
	if !p.cfg.Embedded() {
		return func() {}
	}
	p.starting.Add(1)
	return sync.OnceFunc(p.starting.Done)
}

// declare starts to create or update the declared queues and topics, and waits a bounded time for the first attempt.
// The work continues in the background until it is done or ctx ends.
func (p *gatewayProcess) declare(ctx context.Context) error {
	if !p.hasDeclarations() {
		p.declaredAll.Store(true)
		return nil
	}

	wait := startWait
	if p.cfg.Embedded() {
		wait = embeddedDeclareWait
	}
	waiting, endWait := context.WithTimeout(ctx, wait)
	defer endWait()

	p.stopDeclare = inBackground(ctx, func(working context.Context) { p.declareUntilDone(working, waiting.Done(), endWait) })

	select {
	case <-waiting.Done():
		return nil
	case err := <-p.failed:
		return err
	}
}

// declareUntilDone applies the declarations, and retries after an outage. It calls endWait after an attempt that lets
// the start go on. waited is closed once the start has gone on.
func (p *gatewayProcess) declareUntilDone(ctx context.Context, waited <-chan struct{}, endWait func()) {
	err := p.declareOnce(ctx)
	for !isApplied(err) {
		if ctx.Err() != nil {
			return
		}
		if wrong := declarationError(err); wrong != nil {
			p.failed <- wrong
			return
		}

		p.log.LogAttrs(ctx, slog.LevelWarn, "cannot create the declared queues or topics; retrying", slog.Any("error", err))
		endWait()
		if !retry.Wait(ctx, declareRetry, nil) {
			return
		}
		err = p.declareOnce(ctx)
	}

	p.retryingPeriods.Store(err != nil)
	p.declaredAll.Store(true)
	select {
	case <-waited: // The warnings of the start did not cover all declarations.
		p.server.Policies().LogWarnings(ctx)
	default:
		endWait()
	}

	if err != nil {
		p.server.Declarer().RetryDeniedPeriods(ctx)
		p.retryingPeriods.Store(false)
	}
}

// isApplied reports whether an attempt has applied all declarations, apart from denied periods.
func isApplied(err error) bool { return err == nil || errors.Is(err, declare.ErrPeriodDenied) }

// warnOfUnfinishedDeclarations tells the operator of a stopping process what the next start must still apply.
func (p *gatewayProcess) warnOfUnfinishedDeclarations() {
	if p.hasDeclarations() && !p.declaredAll.Load() {
		p.log.Warn("stopping before all declared queues and topics are applied; start again with the same files")
	}
	if denied := p.server.Declarer().DeniedPeriods(); len(denied) > 0 {
		p.log.Warn("stopping while a declared MessageRetentionPeriod is denied; grant the right, and start again with the same files",
			slog.String("denied", strings.Join(denied, ", ")))
	}
}

func (p *gatewayProcess) hasDeclarations() bool {
	return len(p.declared)+len(p.cfg.SNSTopics) > 0
}

func (p *gatewayProcess) declareOnce(ctx context.Context) error {
	return p.server.Declarer().DeclareAll(ctx, p.declared, p.cfg.SNSTopics)
}
