package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/config"
	"sqsgate/gateway/api"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns"
)

// trialBytes is the size of the store in which the declarations are tried. It is allocated as needed.
const trialBytes = 1 << 30

// checkDeclarations applies the declared queues and topics to a temporary server in memory, so that it rejects them
// by the same code as serve. Unless the real server starts empty, a rejection is only a warning: serve does not
// validate again what is already stored, and the declarations may refer to stored queues.
func checkDeclarations(ctx context.Context, cfg config.Config, startsEmpty bool, warn func(string)) error {
	if len(cfg.Queues)+len(cfg.SNSTopics) == 0 && !cfg.Embedded() { // An embedded server's own settings are tried too.
		return nil
	}

	trial := trialConfig(cfg)
	if startsEmpty {
		return tryDeclarations(ctx, trial, nil, func(err error) error { return err })
	}
	if err := cmp.Or(checkTargetTypes(cfg.Queues), checkSubscriptionTargets(cfg)); err != nil {
		return err
	}

	// The limits do not apply to existing queues, and have their own warnings.
	trial.Limits.Queues = 0
	trial.Limits.Partitions = 0
	trial.Limits.PartitionsPerQueue = 0
	trial.Limits.NameDepth = 0

	var standIns []declare.Queue
	for _, name := range undeclaredQueues(cfg) {
		warn(fmt.Sprintf("the queue %q is used by a declaration, but is not declared: serve starts only if it exists", name))
		standIn := declare.Queue{Name: name}
		if api.IsReceiveOnlyName(name) { // Only a standard queue of this name can be written to.
			standIn.Attributes = map[string]string{api.AttrFifoQueue: "false"}
		}
		standIns = append(standIns, standIn)
	}

	return tryDeclarations(ctx, trial, standIns, func(err error) error {
		warn("on an empty database, serve would not start: " + err.Error())
		return ctx.Err()
	})
}

// checkTargetTypes rejects a declared dead-letter queue whose name has another type than its source's.
// No database can hold such a policy.
func checkTargetTypes(queues config.Queues) error {
	declared := make(map[string]bool, len(queues))
	for _, q := range queues {
		declared[q.Name] = true
	}

	for _, q := range queues {
		value := q.Attributes[api.AttrRedrivePolicy]
		policy, _ := api.ParseRedrive(value) // checkSettings has validated it.
		target := lastField(policy.TargetARN)
		hasEitherType := api.IsReceiveOnlyName(q.Name)
		if declared[target] && !hasEitherType && api.IsFIFOName(target) != api.IsFIFOName(q.Name) {
			return declarationError(&declare.QueueError{Queue: q.Name, Err: api.RedriveTargetType(value)})
		}
	}
	return nil
}

// checkSubscriptionTargets rejects a subscription whose dead-letter target is not an ARN, as serve does at every start.
func checkSubscriptionTargets(cfg config.Config) error {
	for _, t := range cfg.SNSTopics {
		for _, s := range t.Subscriptions {
			target := sns.DeadLetterARN(s.Attributes)
			if target != "" && !strings.HasPrefix(target, "arn:") && !strings.HasPrefix(target, "yrn:") {
				return &config.Error{Key: "topics", Value: t.Name, Err: s.Wrap(sns.Invalid(sns.InvalidDeadLetterARN))}
			}
		}
	}
	return nil
}

func lastField(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }

// trialConfig returns the settings of a server that judges declarations as cfg does, but uses no file and no cluster.
func trialConfig(cfg config.Config) config.Config {
	if !cfg.Embedded() {
		cfg.Topics.Profile = ""
	}
	if !cfg.InMemory {
		cfg.InMemoryBytes = trialBytes
	}
	cfg.InMemory = true
	cfg.YDB = ""
	cfg.Peer = config.Peer{}
	cfg.ChangeSettingsFrom = ""
	cfg.Topics.Latency = 0
	cfg.RequestTimeout = embeddedDeclareWait
	cfg.Auth = config.Auth{Mode: config.AuthNone, Policies: cfg.Auth.Policies, ConditionKeys: cfg.Auth.ConditionKeys}
	return cfg
}

// tryDeclarations creates the stand-ins, and then the declarations of cfg. It opens no port.
// If the declarations fail, it returns what rejected makes of the error.
func tryDeclarations(ctx context.Context, cfg config.Config, standIns []declare.Queue, rejected func(error) error) (err error) {
	p := &gatewayProcess{cfg: cfg, trial: true, log: slog.New(slog.DiscardHandler), reg: prometheus.NewRegistry(), failed: make(chan error, 1)}
	defer func() { err = errors.Join(err, p.stop()) }()

	if p.keys, err = loadKeys(cfg); err != nil {
		return err
	}
	if err := p.connect(ctx); err != nil {
		return err
	}
	if err := p.assembleGateway(); err != nil {
		return err
	}
	p.startCatalog()
	if err := p.awaitCatalog(ctx); err != nil {
		return err
	}

	for _, standIn := range standIns {
		_ = p.server.Declarer().Declare(ctx, []declare.Queue{standIn}) // The declaration that needs it reports a failure.
	}
	if err := p.declareOnce(ctx); err != nil {
		return rejected(cmp.Or(declarationError(err), err))
	}
	return nil
}

// undeclaredQueues returns the sorted names of the dead-letter queues and subscribed queues that are not declared.
func undeclaredQueues(cfg config.Config) []string {
	var names []string
	addARN := func(arn string) {
		if name := lastField(arn); api.ValidName(name) {
			names = append(names, name)
		}
	}

	canonical := func(name string) string { return strings.TrimSuffix(name, "@"+cfg.Consumer) }
	declared := make(map[string]bool)
	for _, q := range cfg.Queues {
		declared[canonical(q.Name)] = true
		if policy, err := api.ParseRedrive(q.Attributes[api.AttrRedrivePolicy]); err == nil {
			addARN(policy.TargetARN)
		}
	}
	for _, t := range cfg.SNSTopics {
		for _, s := range t.Subscriptions {
			names = append(names, s.Queue)
			addARN(sns.DeadLetterARN(s.Attributes))
		}
	}

	names = slices.DeleteFunc(names, func(name string) bool { return declared[canonical(name)] })
	slices.Sort(names)
	return slices.Compact(names)
}
