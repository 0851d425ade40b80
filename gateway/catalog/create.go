package catalog

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/api"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// CreateRequest describes a queue to create. Attributes must be valid and in canonical form.
// Attributes with an empty value are ignored.
type CreateRequest struct {
	Name       string
	FIFO       bool
	Attributes map[string]string
	Tags       map[string]string
	// Check, if set, is called by Catalog.Create before it changes anything for a queue that does not exist.
	// joins means that the queue would become a further consumer of an existing topic. An error ends the call.
	Check func(joins bool) error
}

// Create creates the queue. If it already exists, Create returns it with created set to false, and
// the caller compares the attributes. Among concurrent requests for one name, on any gateways, one
// creates the queue and all return it. Create returns ErrInvalidName, ErrRejected, ErrDatabaseLimit,
// *LimitError, ErrUnavailable, or an error from the server or from req.Check.
func (c *Catalog) Create(ctx context.Context, req CreateRequest) (q Queue, created bool, err error) {
	name, topic, consumer, err := c.names.parse(req.Name)
	if err != nil {
		return Queue{}, false, err
	}
	attributes := maps.Clone(req.Attributes)
	maps.DeleteFunc(attributes, func(_, value string) bool { return value == "" })
	asked, err := settingsOf(attributes, c.opts.TopicRetention)
	if err != nil {
		return Queue{}, false, err
	}

	if err := c.awaitFirstLevel(ctx); err != nil {
		return Queue{}, false, err
	}

	noTopic, err := c.catchUpAndDescribe(ctx, name, topic)
	if err != nil {
		return Queue{}, false, err
	}
	unlock, err := c.keys.Lock(ctx, name)
	if err != nil {
		return Queue{}, false, unavailable(err)
	}
	defer unlock()
	for ; ; noTopic = false {
		e, created, done, err := c.tryCreate(ctx, asked, record{
			Op: opCreate, Name: name, Incarnation: newIncarnation(), Time: time.Now().Unix(),
			FIFO: req.FIFO, OwnJournal: true, FlatJournal: true, Set: attributes, Tags: maps.Clone(req.Tags),
		}, topic, consumer, noTopic, req.Check)
		if err != nil {
			return Queue{}, false, fmt.Errorf("creating queue %s: %w", name, err)
		}
		if done {
			return e.Queue, created, nil
		}
	}
}

// catchUpAndDescribe is catchUp. Meanwhile it describes the topic of a queue that is not known, and
// reports whether the topic is missing. Any other result is discarded: the topic may belong to a queue
// whose deletion this gateway had not read yet.
func (c *Catalog) catchUpAndDescribe(ctx context.Context, name, topic string) (noTopic bool, err error) {
	if _, known := c.known(name); known || !c.readOnce() {
		return false, c.catchUp(ctx)
	}
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error { return c.catchUp(ctx) })
	both.Go(func() error {
		t, err := c.server.Describe(ctx, topic)
		noTopic = t == nil && err == nil
		return nil
	})
	err = both.Wait()
	return noTopic, err
}

// tryCreate takes one step toward creating the queue of the record r. done reports whether it was
// the last step. noTopic means that the topic has just been found not to exist.
func (c *Catalog) tryCreate(ctx context.Context, asked settings, r record, topic, consumer string, noTopic bool,
	check func(joins bool) error,
) (e entry, created, done bool, err error) {
	if e, taken, done, err := c.finishPending(ctx, r.Name); taken {
		return e, false, done, err
	}
	var t *Ydb_Topic.DescribeTopicResult
	if !noTopic {
		if t, err = c.server.Describe(ctx, topic); err != nil {
			return entry{}, false, false, err
		}
	}
	if check != nil && ydb.ConsumerOf(t, consumer) == nil {
		if err := check(t != nil); err != nil {
			return entry{}, false, false, err
		}
	}
	if f, ok := c.recallable(r.Name, t); ok && ydb.ConsumerOf(t, consumer) == nil {
		if f.FIFO != r.FIFO || api.Differs(r.Set, f.Attributes) != "" { // the client asks for another queue
			return entry{}, false, false, c.endRecall(ctx, &f)
		}
		return entry{}, false, false, c.restoreConsumer(ctx, &f.entry) // the next step recalls the queue
	}
	if ydb.ConsumerOf(t, consumer) != nil {
		// Another application created the topic. It becomes a queue with default attributes.
		e, done, err = c.adopt(ctx, r.Name, topic, consumer)
		return e, false, done, err
	}
	if r.FIFO && fifoByConsumer(topic, consumer) {
		r.Set = withSingleGroup(r.Set)
	}
	limits := c.limits.Load()
	if err := errors.Join(limits.checkDepth(r.Name), limits.checkSettings(asked), c.checkUpgraded(asked), c.checkDefaultGroup(r.Set)); err != nil {
		return entry{}, false, false, err
	}
	if t == nil {
		r.IDSalt = newIncarnation()
	} else if err := c.checkRanges(ctx, asked, topic); err != nil {
		return entry{}, false, false, err
	}
	unreserve, err := c.reserve(ctx, 1, asked.minPartitions)
	if err != nil {
		return entry{}, false, false, err
	}
	o, err := c.write(ctx, r)
	unreserve()
	if err != nil {
		return entry{}, false, false, err
	}
	switch o.verdict {
	case applied:
		e, err = c.provisionFrom(ctx, o.entry, true)
		return e, true, true, err
	case exists, busy, absent, outdated:
	}
	return entry{}, false, false, nil
}

// finishPending takes one step toward completing an earlier creation or deletion under the name. taken
// reports whether there was one, and done whether e is the complete entry of that name.
func (c *Catalog) finishPending(ctx context.Context, name string) (e entry, taken, done bool, err error) {
	if e, ok := c.deleting(name); ok {
		return entry{}, true, false, c.finishDelete(ctx, e, true)
	}
	if e, taken = c.known(name); !taken {
		return entry{}, false, false, nil
	}
	if !e.bound {
		e, err = c.provision(ctx, e)
		return e, true, true, err
	}
	alive, err := c.verify(ctx, e)
	if errors.Is(err, errMissing) {
		if !retry.Wait(ctx, c.opts.LookAgain, nil) {
			return entry{}, true, false, unavailable(err)
		}
		err = nil
	}
	return e, true, alive, err
}

// adopt creates a queue for an externally created topic, if the topic has the consumer. It cannot
// overtake a gateway that created the topic: a topic is created after its create record, so that
// record precedes this one in the log.
func (c *Catalog) adopt(ctx context.Context, name, topic, consumer string) (e entry, done bool, err error) {
	if _, ok := c.deleting(name); ok {
		return entry{}, false, ErrNotFound
	}
	described, err := c.server.Describe(ctx, topic)
	if err != nil {
		return entry{}, false, err
	}
	if c := ydb.ConsumerOf(described, consumer); c == nil {
		return entry{}, false, ErrNotFound
	} else if ydb.Shared(c) {
		return entry{}, false, &SharedConsumerError{Topic: topic, Consumer: consumer}
	}

	if err := c.awaitFirstLevel(ctx); err != nil {
		return entry{}, false, err
	}

	changefeed, err := c.server.IsChangefeed(ctx, topic)
	if err != nil {
		return entry{}, false, err
	}

	now := time.Now().Unix()
	if millis := described.GetSelf().GetCreatedAt().GetPlanStep(); millis > 0 {
		now = min(now, int64(millis/1000))
	}

	// The topic and the consumer exist, so the record is bound from the start.
	unreserve, err := c.reserve(ctx, 1, defaultMinPartitions)
	if err != nil {
		return entry{}, false, err
	}
	r := record{
		Op: opCreate, Name: name, Incarnation: newIncarnation(), Time: now, FIFO: fifo(topic),
		Bound: true, OwnJournal: true, FlatJournal: true, TopicCreated: ydb.TopicID(described.GetSelf()), Changefeed: changefeed,
	}
	c.recall(ctx, &r, described)
	o, err := c.write(ctx, r)
	unreserve()
	if err != nil {
		return entry{}, false, err
	}

	switch o.verdict {
	case applied:
		// A deletion may have dropped the topic since it was described. Its records then precede
		// this one, so a second check detects it.
		if err := c.awaitDrops(ctx, o.entry); err != nil {
			return entry{}, false, err
		}
		alive, err := c.verify(ctx, o.entry)
		if err == nil && !alive {
			err = ErrNotFound
		}
		if err == nil {
			c.noteLostOrder(ctx, &o.entry, described)
			c.retainAdopted(ctx, &o.entry)
		}
		return o.entry, true, err
	case exists:
		if !o.entry.bound {
			e, err = c.provision(ctx, o.entry)
			return e, true, err
		}
		return o.entry, true, nil
	case busy, absent, outdated:
	}
	return entry{}, false, ErrNotFound
}

// retainAdopted makes the topic of an adopted or recalled queue keep its messages, if the topic may
// be changed for it. A consumer that another program has added has no availability period.
func (c *Catalog) retainAdopted(ctx context.Context, e *entry) {
	if own, err := c.needOf(e); err != nil || !own.binding {
		return
	}
	if err := c.restoreRetention(ctx, e.Name); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "the topic of a queue may not keep messages for the whole retention period",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
}

// addConsumer adds the consumer of a need to the topic. It succeeds if the consumer already exists,
// and returns a description that has the consumer.
func (c *Catalog) addConsumer(ctx context.Context, topic string, n need) (*Ydb_Topic.DescribeTopicResult, error) {
	t, err := c.alterConsumers(ctx, topic, &Ydb_Topic.Consumer{Name: n.consumer, AvailabilityPeriod: durationpb.New(n.unread)})
	if ydb.SettingsRefused(err) { // the server may be too old for an availability period
		return c.alterConsumers(ctx, topic, &Ydb_Topic.Consumer{Name: n.consumer})
	}
	return t, err
}

func (c *Catalog) alterConsumers(ctx context.Context, topic string, add *Ydb_Topic.Consumer) (*Ydb_Topic.DescribeTopicResult, error) {
	return c.server.Alter(ctx, &Ydb_Topic.AlterTopicRequest{Path: topic, AddConsumers: []*Ydb_Topic.Consumer{add}})
}

// RestrictLookups keeps Get from adding consumers, or permits that again. Get does not know for whom it
// acts, so a program that authorizes its callers restricts it, and adds consumers with Create.
func (c *Catalog) RestrictLookups(restrict bool) { c.restricted.Store(restrict) }

// DefersConsumers reports whether Get would add consumers if it were not restricted.
func (c *Catalog) DefersConsumers() bool { return c.opts.AutoCreateConsumer && c.restricted.Load() }

// autoCreateConsumer adds the consumer to an existing topic if Options.AutoCreateConsumer is set.
// It succeeds if the topic does not exist.
func (c *Catalog) autoCreateConsumer(ctx context.Context, name, topic, consumer string) error {
	if _, deleting := c.deleting(name); deleting || !c.opts.AutoCreateConsumer {
		return nil
	}
	t, err := c.server.Describe(ctx, topic)
	if err != nil || t == nil || ydb.ConsumerOf(t, consumer) != nil {
		return err
	}
	n, err := c.needOf(&entry{Queue: Queue{Consumer: consumer}})
	if err != nil {
		return err
	}
	_, err = c.addConsumer(ctx, topic, n)
	switch {
	case ydb.Missing(err):
		return nil // the topic was dropped
	case rejected(err):
		return rejection(err)
	case err == nil:
		c.logger.LogAttrs(ctx, slog.LevelInfo, "consumer created", slog.String("topic", topic), slog.String("consumer", consumer))
	}
	return err
}

// newIncarnation returns a random odd number. It must be unpredictable, because receipt handles
// are signed with it.
func newIncarnation() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint64(b[:]) | 1
}
