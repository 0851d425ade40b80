package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/config"
	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
)

// trialBytes is the size of the store in which the declarations are tried. It is allocated as needed.
const trialBytes = 1 << 30

// checkDeclarations applies the declared queues and topics to a temporary server in memory, so that it rejects them
// by the same code as serve. Unless the real server starts empty, it assumes that what they refer to exists, and warns of that.
func checkDeclarations(ctx context.Context, cfg config.Config, startsEmpty bool, warn func(string)) error {
	if len(cfg.Queues)+len(cfg.SNSTopics) == 0 && !cfg.Embedded() { // An embedded server's own settings are tried too.
		return nil
	}

	trial := trialConfig(cfg)
	if startsEmpty {
		return tryDeclarations(ctx, trial, nil)
	}

	// The limits do not apply to existing queues, and have their own warnings.
	trial.Limits.Queues = 0
	trial.Limits.Partitions = 0
	trial.Limits.PartitionsPerQueue = 0
	trial.Limits.NameDepth = 0

	names, complete := undeclaredQueues(cfg)
	var standIns []gateway.Declaration
	for _, name := range names {
		warn(fmt.Sprintf("the queue %q is used by a declaration, but is not declared: serve starts only if it exists", name))
		standIns = append(standIns, gateway.Declaration{Name: name})
	}

	err := tryDeclarations(ctx, trial, standIns)
	if _, rejected := errors.AsType[*config.Error](err); rejected && !complete {
		warn("on an empty database, serve would not start: " + err.Error())
		return nil
	}
	return err
}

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
func tryDeclarations(ctx context.Context, cfg config.Config, standIns []gateway.Declaration) (err error) {
	p := &gatewayProcess{cfg: cfg, log: slog.New(slog.DiscardHandler), reg: prometheus.NewRegistry(), failed: make(chan error, 1)}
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
		_ = p.server.Declare(ctx, []gateway.Declaration{standIn}) // The declaration that needs it reports a failure.
	}
	err = p.declareOnce(ctx)
	if wrong := declarationError(err); wrong != nil {
		return wrong
	}
	return err
}

// undeclaredQueues returns the sorted names of the dead-letter queues and subscribed queues that are not declared.
// complete is false if a declaration also needs something else to exist.
func undeclaredQueues(cfg config.Config) (names []string, complete bool) {
	complete = true
	addARN := func(arn string) {
		scheme, _, _ := strings.Cut(arn, ":")
		name := arn[strings.LastIndexByte(arn, ':')+1:]
		switch {
		case scheme != "arn" && scheme != "yrn": // The trial rejects it.
		case api.ValidName(name):
			names = append(names, name)
		case scheme == "yrn": // YDB's own SQS names a queue by its path.
			complete = false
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
		complete = complete && t.Attributes[sns.AttrYdbTopic] == ""
		for _, s := range t.Subscriptions {
			names = append(names, s.Queue)
			addARN(sns.DeadLetterARN(s.Attributes))
		}
	}

	names = slices.DeleteFunc(names, func(name string) bool { return declared[canonical(name)] })
	slices.Sort(names)
	return slices.Compact(names), complete
}
