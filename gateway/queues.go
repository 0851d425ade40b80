package gateway

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/partition"
)

// maxParsed bounds the cache of parsed queues.
const maxParsed = 10000

// queue is a catalog entry with its attributes parsed. It is immutable.
type queue struct {
	catalog.Queue
	rules      api.SendRules
	delay      int // seconds
	visibility time.Duration
	wait       time.Duration
	spec       consumer.Spec
	key        string // spec.Key
	// deadLetter is the target of the RedrivePolicy. withoutRedrive is the same queue without
	// that policy, and applies while the target does not exist.
	deadLetter     string
	withoutRedrive *queue
}

// now returns the queue with the settings that currently apply. While its dead-letter queue does
// not exist, messages stay in the queue and can still be received.
func (q *queue) now(c *catalog.Catalog) *queue {
	if q.withoutRedrive != nil && !c.Has(q.deadLetter) {
		return q.withoutRedrive
	}
	return q
}

// queues caches the parsed attributes of queues. An entry is valid for as long as the catalog
// returns the same attributes.
type queues struct {
	opts Options

	mu     sync.RWMutex
	parsed map[string]*queue
}

func newQueues(opts Options) *queues {
	return &queues{opts: opts, parsed: map[string]*queue{}}
}

// get returns the named queue.
func (s *queues) get(ctx context.Context, name string) (*queue, error) {
	if !api.ValidName(name) {
		return nil, catalog.ErrNotFound
	}
	found, err := s.opts.Catalog.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	q := s.cached(name, &found)
	if q == nil {
		q = s.parse(found)
		s.remember(name, q)
	}
	return q.now(s.opts.Catalog), nil
}

// cached returns the queue that was parsed from found, or nil.
func (s *queues) cached(name string, found *catalog.Queue) *queue {
	s.mu.RLock()
	q := s.parsed[name]
	s.mu.RUnlock()
	if q == nil || !q.same(found) {
		return nil
	}
	return q
}

func (s *queues) remember(name string, q *queue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.parsed) >= maxParsed {
		for other := range s.parsed {
			delete(s.parsed, other)
			break
		}
	}
	s.parsed[strings.Clone(name)] = q // name is a slice of a URL, which may be long.
}

func (s *queues) forget(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.parsed, name)
}

// same reports whether q was parsed from found. The catalog never modifies its maps, and q keeps
// its maps alive, so equal addresses mean equal maps.
func (q *queue) same(found *catalog.Queue) bool {
	return q.Incarnation == found.Incarnation && q.FIFO == found.FIFO && q.Topic == found.Topic && q.TopicCreated == found.TopicCreated &&
		q.Created == found.Created && q.Modified == found.Modified &&
		sameMap(q.Attributes, found.Attributes) && sameMap(q.Tags, found.Tags)
}

func sameMap(a, b map[string]string) bool {
	return len(a) == len(b) && reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

func (s *queues) parse(found catalog.Queue) *queue {
	seconds := func(name string) time.Duration {
		return time.Duration(api.QueueInt(found.Attributes, name)) * time.Second
	}
	q := &queue{
		Queue: found,
		rules: api.SendRules{
			FIFO:         found.FIFO,
			ContentBased: api.QueueValue(found.Attributes, api.AttrContentBased) == "true",
			MaxBytes:     int(api.QueueInt(found.Attributes, api.AttrMaximumMessageSize)),
		},
		delay:      int(api.QueueInt(found.Attributes, api.AttrDelaySeconds)),
		visibility: seconds(api.AttrVisibilityTimeout),
		wait:       seconds(api.AttrWait),
		spec:       identity(&found),
	}
	q.key = q.spec.Key()
	q.spec.Settings = consumer.Settings{
		Delay:                 seconds(api.AttrDelaySeconds),
		Retention:             seconds(api.AttrRetention),
		SourceARN:             s.opts.arn(found.Name),
		DeduplicationPerGroup: found.DeduplicationScope == api.ScopeMessageGroup,
		ExpiredBefore:         found.ExpiredBefore,
		RetentionRaised:       found.RetentionRaised,
	}
	if policy, err := api.ParseRedrive(found.Attributes[api.AttrRedrivePolicy]); err == nil && policy.MaxReceive > 0 {
		if target := s.opts.nameOfARN(policy.TargetARN); target != "" {
			without := *q
			q.deadLetter, q.withoutRedrive = target, &without
			q.spec.Settings.MaxReceiveCount = policy.MaxReceive
			q.spec.Settings.DeadLetterTopic, q.spec.Settings.DeadLetterConsumer = s.topicOf(target)
			q.spec.Settings.DeadLetterTarget = consumer.TargetOf(target)
		}
	}
	return q
}

// QueueChanged is the catalog's OnChange callback. It handles a queue that any gateway created,
// changed or deleted. Queues can share a topic, so its writers are closed only when the last
// of them is deleted.
func (s *Server) QueueChanged(q catalog.Queue, deleted bool) {
	if !deleted {
		if s.opts.Consumer.Open(identity(&q)) {
			s.opts.Consumer.Configure(s.queues.parse(q).now(s.opts.Catalog).spec)
		}
		return
	}
	s.queues.forget(q.Name)
	s.purged.clear(q.Name)
	s.unserved.forget(q.Name)
	if s.opts.Catalog.Ready() == nil { // otherwise the deletion may be an old one that is being replayed
		s.deleted.mark(q.Name)
	}
	s.opts.Consumer.Forget(q.Topic, q.Consumer, q.Incarnation)
	if !s.opts.Catalog.ServesTopic(q.Topic) {
		s.opts.Pool.Forget(q.Topic)
	}
}

// RemoveState removes the journal of a deleted or vanished queue. It is the catalog's RemoveState.
func (s *Server) RemoveState(ctx context.Context, q catalog.Queue) error {
	return s.opts.Consumer.Drop(ctx, identity(&q))
}

// identity returns the spec of a queue without its settings.
func identity(q *catalog.Queue) consumer.Spec {
	return consumer.Spec{
		Topic: q.Topic, Consumer: q.Consumer, Incarnation: q.Incarnation, FIFO: q.FIFO,
		TopicCreated: q.TopicCreated, OwnJournal: q.OwnJournal, FlatJournal: q.FlatJournal, IDSalt: q.IDSalt,
	}
}

// topicOf returns the topic and the consumer of a queue, which need not exist.
func (s *queues) topicOf(name string) (topic, consumer string) {
	topic, consumer = api.SplitName(name)
	if consumer == "" {
		consumer = s.opts.DefaultConsumer
	}
	path := strings.TrimRight(s.opts.Database, "/") + "/"
	if s.opts.QueueRoot != "" {
		path += s.opts.QueueRoot + "/"
	}
	return path + topic, consumer
}

// usedQueue is like queue, but creates a missing queue if AutoCreateQueues is set and the caller
// may create it.
func (s *Server) usedQueue(ctx context.Context, c *call, queueURL string) (*queue, error) {
	q, err := s.queue(ctx, c, queueURL)
	if err == nil || !s.opts.AutoCreateQueues || !errors.Is(err, catalog.ErrNotFound) {
		return q, err
	}
	name, err := s.queueName(ctx, c, queueURL)
	if err != nil {
		return nil, err
	}
	if !mayDo(c.caller, "CreateQueue", name) {
		return nil, catalog.ErrNotFound
	}
	return s.autoCreate(ctx, c, name)
}

// autoCreate creates a queue with default attributes. It returns catalog.ErrNotFound if the name
// is not valid for a new queue.
func (s *Server) autoCreate(ctx context.Context, c *call, name string) (*queue, error) {
	r := api.CreateQueueRequest{QueueName: name}
	if api.IsFIFOName(name) {
		r.Attributes = map[string]string{api.AttrFifoQueue: "true"}
	}
	if _, err := checkNew(&r, api.IsFIFOName(name)); err != nil {
		return nil, catalog.ErrNotFound
	}
	wait := s.startWait(ctx)
	_, err := s.createQueue(ctx, c, &r)
	wait.end("catalog", "change", err)
	if err != nil {
		return nil, err
	}
	s.auditAutoCreate(c, name)
	return s.queues.get(ctx, name)
}

// queue returns the queue a request is for.
func (s *Server) queue(ctx context.Context, c *call, queueURL string) (*queue, error) {
	name, err := s.queueName(ctx, c, queueURL)
	if err != nil {
		return nil, err
	}
	if err := s.mayUse(c, name); err != nil {
		return nil, err
	}
	wait := s.startWait(ctx)
	q, err := s.queues.get(ctx, name)
	wait.endLookup(err)
	if err != nil {
		if errors.Is(err, catalog.ErrUnavailable) && s.opts.Catalog.Has(name) {
			c.event.queue = name // it exists, but cannot be served
		}
		return nil, err
	}
	c.event.queue = q.Name
	return q, nil
}

// isGone reports whether err means that the topic or the consumer of a queue does not exist.
func isGone(err error) bool {
	return errors.Is(err, consumer.ErrQueueGone) || errors.Is(err, partition.ErrTopicGone)
}

// recheckQueue makes the catalog check a queue immediately after a request found its topic or
// consumer missing. If the topic or consumer exists again, it returns a retryable error.
func (s *Server) recheckQueue(c *call, err error) error {
	name := c.event.queue
	if name == "" || !isGone(err) {
		return err
	}
	switch _, checkErr := s.opts.Catalog.Check(s.deadlines[0].context(), name); {
	case checkErr == nil:
		return fmt.Errorf("%w: its topic or consumer was missing and exists again", consumer.ErrUnavailable)
	case errors.Is(checkErr, catalog.ErrNotFound):
		s.queues.forget(name)
		return err
	default:
		return checkErr
	}
}
