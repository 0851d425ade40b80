package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"sqsgate/gateway/auth"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/movetask"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/overview"
	"sqsgate/gateway/pending"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/gateway/sns/handler"
)

// createComponents creates the broker, and then everything that works on it.
func (s *Server) createComponents() (err error) {
	opts := &s.opts
	if s.broker, err = broker.New(s.brokerOptions()); err != nil {
		return err
	}
	s.catalog = s.broker.Catalog

	tasks := opts.MoveTasks
	tasks.Catalog = s.catalog
	if s.moveTasks, err = movetask.New(tasks); err != nil {
		return errors.Join(fmt.Errorf("move tasks: %w", err), s.broker.Close(context.Background()))
	}

	s.guard = auth.NewGuard(s.accessOptions(), s.deadlines[0].context)
	s.SetAuth(opts.Auth, opts.KeyLimits)
	s.overview = overview.New(overview.Options{
		Broker: s.broker, MoveTasks: s.moveTasks, DiskFull: opts.DiskFull, NewTaskID: newRequestID, Now: s.catalog.LatestWriteTime,
		CheckRedrive: s.guard.CheckOperatorRedrive, Warnings: s.guard.Policies.ShownWarnings, InMemory: opts.InMemory,
	})
	s.mover = overview.NewMover(s.overview, s.guard.CheckLoop)
	s.pending = pending.New(pending.Options{
		Queues: declare.PendingQueues(opts.Declarations), Topics: opts.DeclaredTopics,
		Catalog: s.catalog, DefaultConsumer: s.broker.DefaultConsumer, Draining: &s.draining,
	})
	s.sns = handler.New(handler.Options{
		Broker: s.broker, Catalog: s.catalog, Guard: s.guard, Pending: s.pending, LookupQueue: s.lookup,
		RequestTimeout: opts.RequestTimeout, Tracer: opts.Tracer, Logger: opts.Logger,
	})
	s.declarer = declare.New(declare.Options{
		Queues: opts.Declarations, Broker: s.broker, Catalog: s.catalog, Policies: s.guard.Policies, Pending: s.pending,
		SNS: s.sns, SetAttributes: s.setDeclaredAttributes, RequestTimeout: opts.RequestTimeout, Audit: opts.Audit, Logger: opts.Logger,
	})
	return nil
}

func (s *Server) brokerOptions() broker.Options {
	o := &s.opts
	catalogOptions := o.Catalog
	catalogOptions.Admitting = s.beforeServing
	declared := make([]string, len(o.Declarations))
	for i, d := range o.Declarations {
		declared[i] = d.Name
	}
	return broker.Options{
		Conn: o.Conn, Join: o.Join, Catalog: catalogOptions, Pool: o.Pool, Consumer: o.Consumer,
		Region: o.Region, Account: o.Account, PublicURL: o.PublicURL, Encodings: o.Encodings, DecodeBodies: o.DecodeBodies,
		RequestTimeout: o.RequestTimeout, PurgeCooldown: o.PurgeCooldown, DeleteCooldown: o.DeleteCooldown,
		DeliveryBytes: o.DeliveryBytes, NoDeliveries: o.NoDeliveries, Declared: declared,
		Tracer: o.Tracer, Logger: o.Logger, Registerer: o.Registerer, Now: o.Now,

		// The guard and the declarer need the broker's catalog, so they are created later. The broker makes no call before
		// its catalog runs.
		DeliveryAccess: func(topicARN string, q, onPath *catalog.Queue) fanout.Access {
			return s.guard.Delivery(topicARN, q, onPath)
		},
		PolicyPending: func(queue string) bool { return s.declarer.PolicyPending(queue) },
	}
}

// beforeServing runs once the catalog's log has been read, and before any queue is served.
func (s *Server) beforeServing(ctx context.Context) error {
	if admitting := s.opts.Catalog.Admitting; admitting != nil {
		if err := admitting(ctx); err != nil {
			return err
		}
	}
	if err := s.catalog.RecordEnforcement(s.guard.Policies.Enforcement()); err != nil {
		s.opts.Logger.Warn("the mode of policies is not recorded, so the next start may see the former one", slog.Any("error", err))
	}
	return nil
}

func (s *Server) accessOptions() auth.Options {
	o := &s.opts
	return auth.Options{
		Catalog: s.catalog, Policies: o.Policies, ConditionKeys: o.ConditionKeys, HasKeys: o.Auth != nil,
		Database: s.broker.Database, QueueRoot: s.broker.QueueRoot, DefaultConsumer: s.broker.DefaultConsumer,
		Region: o.Region, Account: o.Account, StrictARNs: o.StrictARNs,
		Forwarders: o.Forwarders, ImplicitForwarders: o.ImplicitForwarders,
		Audit: o.Audit, Logger: o.Logger, Registerer: o.Registerer, Now: o.Now,
	}
}
