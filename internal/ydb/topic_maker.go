package ydb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
)

// TopicServer makes the calls. Errors carry the status of the server ([Error]).
type TopicServer interface {
	// Create makes the topic, and its directories if that is needed; made is false when
	// it was there already.
	Create(ctx context.Context, req *Ydb_Topic.CreateTopicRequest) (made bool, err error)
	Alter(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) error
	// Describe describes a topic; nil when there is none.
	Describe(ctx context.Context, topic string) (*Ydb_Topic.DescribeTopicResult, error)
}

// ErrChanging says that another program drops the topic, or takes its settings back, at this moment.
var ErrChanging = errors.New("is gone again, may not be described, or keeps its settings")

// protectTries bounds how often a topic is altered and described: a consumer is added first,
// and what the server did not keep of it shows then.
const protectTries = 3

// TopicMaker makes topics of one kind. Its zero value is ready; it may be shared.
type TopicMaker struct {
	mu     sync.Mutex
	taken  *TopicChoice // by the server, most recently
	raised *Keep        // of an existing topic, most recently
}

// Create makes the topic in the first way that the server takes. The error is the
// refusal of the first way when it takes none. made is false when it was there already.
func (m *TopicMaker) Create(ctx context.Context, server TopicServer, t *WantedTopic, logger *slog.Logger) (made bool, err error) {
	var refusal error
	for _, choice := range m.order(t) {
		made, err = server.Create(ctx, t.create(choice))
		if !SettingsRefused(err) {
			if err == nil && made {
				m.took(ctx, t, choice, refusal, logger)
			}
			return made, err
		}
		refusal = cmp.Or(refusal, err)
	}
	return false, refusal
}

// Protect protects an existing topic, as described, until nothing is left to change, and
// returns its description. Errors are those of the server, and ErrChanging.
func (m *TopicMaker) Protect(ctx context.Context, server TopicServer, t *WantedTopic, described *Ydb_Topic.DescribeTopicResult, logger *slog.Logger) (*Ydb_Topic.DescribeTopicResult, error) {
	for n := 0; described != nil && n < protectTries; n++ {
		changed, err := m.alterOnce(ctx, server, t, described, logger)
		if err != nil || !changed {
			return described, err
		}
		if described, err = server.Describe(ctx, t.Request.GetPath()); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("topic %s: %w", t.Request.GetPath(), ErrChanging)
}

// alterOnce makes an existing topic, as described, keep the consumer's messages if it does
// not yet: by a consumer that is missing, else by retention. Servers that drop an
// availability period without a word leave a topic so. changed tells that it was altered.
func (m *TopicMaker) alterOnce(ctx context.Context, server TopicServer, t *WantedTopic, described *Ydb_Topic.DescribeTopicResult, logger *slog.Logger) (changed bool, err error) {
	path := t.Request.GetPath()
	there := slices.ContainsFunc(described.GetConsumers(), func(c *Ydb_Topic.Consumer) bool { return c.GetName() == t.Consumer })
	if there && t.kept(described) {
		return false, nil
	}
	var refusal error
	for _, k := range t.Keeps {
		if there && k.Less && described.GetRetentionPeriod().AsDuration() >= k.Retention {
			m.raise(ctx, path, k, logger)
			return false, nil
		}
		if there && k.Retention == 0 {
			continue
		}
		req := &Ydb_Topic.AlterTopicRequest{Path: path}
		if !there {
			req.AddConsumers = []*Ydb_Topic.Consumer{t.consumer(k)}
		}
		if k.Retention > described.GetRetentionPeriod().AsDuration() {
			req.SetRetentionPeriod = durationpb.New(k.Retention)
		}
		if k.StorageMB > described.GetRetentionStorageMb() {
			req.SetRetentionStorageMb = &k.StorageMB
		}
		err := server.Alter(ctx, req)
		if Is(err, Ydb.StatusIds_ALREADY_EXISTS) { // the consumer, meanwhile
			return true, nil
		}
		if SettingsRefused(err) {
			refusal = cmp.Or(refusal, err)
			continue
		}
		if err == nil {
			m.raise(ctx, path, k, logger)
		}
		return true, err
	}
	return false, fmt.Errorf("no way to keep the messages of %s until %s has read them: %w", path, t.Consumer, refusal)
}

// order begins with what was taken before.
func (m *TopicMaker) order(t *WantedTopic) []TopicChoice {
	all := t.choices()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.taken == nil {
		return all
	}
	if i := slices.Index(all, *m.taken); i > 0 {
		all = slices.Concat(all[i:], all[:i])
	}
	return all
}

func (m *TopicMaker) took(ctx context.Context, t *WantedTopic, choice TopicChoice, refusal error, logger *slog.Logger) {
	m.mu.Lock()
	news := m.taken == nil || *m.taken != choice
	m.taken = &choice
	m.mu.Unlock()
	if !news || choice == t.choices()[0] {
		return
	}
	logger.LogAttrs(ctx, slog.LevelWarn, "server refuses the settings wanted for a topic, others are used",
		slog.String("topic", t.Request.GetPath()), slog.Int64("write_speed", choice.Speed),
		slog.String("kept_by", choice.Keep.String()), slog.Any("refusal", refusal))
}

func (m *TopicMaker) raise(ctx context.Context, path string, k Keep, logger *slog.Logger) {
	m.mu.Lock()
	news := m.raised == nil || *m.raised != k
	m.raised = &k
	m.mu.Unlock()
	if news {
		logger.LogAttrs(ctx, slog.LevelWarn, "server keeps no availability period, messages are kept otherwise",
			slog.String("topic", path), slog.String("kept_by", k.String()))
	}
}

// SettingsRefused reports whether the server rejected the settings, so that others may succeed.
// YDB validates them before the request counts against the schema quota; any other failure may have
// used the quota and would only be repeated.
func SettingsRefused(err error) bool { return Is(err, Ydb.StatusIds_BAD_REQUEST) }
