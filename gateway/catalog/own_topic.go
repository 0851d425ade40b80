package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// This file establishes whether a gateway has created a topic. An entry records the answer as its IDSalt.
//
// A queue whose topic seems to be missing gets its salt before that topic exists, and so only claims the topic.
// DescribeTopic also reports a topic as missing if the gateway may not describe it, and another application can create
// one at any time. Nor does CreateTopic tell: stable releases of YDB report success for an existing topic, and an
// earlier attempt may have created it. So the topic itself must confirm a claim, before the queue changes or binds it.

// errWithdrawn means that an incomplete queue was rolled back, because its create record was wrong about the topic. A
// request that creates the queue starts again, and any other finds no queue.
var errWithdrawn = fmt.Errorf("%w: its topic is not the expected one, so %w", ErrNotFound, errTryAgain)

// ownSalt returns the salt of the topic t if a gateway has created it, and otherwise 0. topic is its absolute path.
// held are entries on that path whose claims count even if they have left the catalog.
func (c *creator) ownSalt(ctx context.Context, topic string, t *Ydb_Topic.DescribeTopicResult, held ...replica.Entry) (uint64, error) {
	find := func() uint64 {
		// The claims come first, so that a claim that is bound meanwhile is not missed.
		entries := slices.Concat(held, c.log.EntriesOn(topic))
		var claimed uint64
		if i := slices.IndexFunc(entries, func(e replica.Entry) bool { return confirmsClaim(t, &e) }); i >= 0 {
			claimed = entries[i].IDSalt
		}
		return cmp.Or(c.log.KnownSalt(topic, ydb.TopicID(t.GetSelf())), claimed)
	}
	if salt := find(); salt != 0 {
		return salt, nil
	}

	// Another gateway may have just created the topic. Its claim is then in the log.
	if err := c.log.SharedCatchUp(ctx); err != nil {
		return 0, err
	}
	return find(), nil
}

// confirmsClaim reports whether e claims its topic, and t is what a gateway would have created for e: it has the
// consumer and sqsgate's autopartitioning settings, and is not clearly older than the claim.
func confirmsClaim(t *Ydb_Topic.DescribeTopicResult, e *replica.Entry) bool {
	if !e.ClaimsTopic() || ydb.ConsumerOf(t, e.Consumer) == nil || !hasOwnSplitting(t) {
		return false
	}
	created, known := ydb.CreationTime(ydb.TopicID(t.GetSelf()))
	claimed := cmp.Or(e.Recorded, time.Unix(e.Created, 0).UnixMilli())
	return !known || time.UnixMilli(claimed).Sub(created) <= replica.MaxWriteDelay
}

// isForeign reports whether the existing topic t of the incomplete entry e is another application's. It returns
// errWithdrawn if the create record of e says otherwise, and the caller must then roll e back.
func (c *creator) isForeign(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) (bool, error) {
	if e.SNS != nil && e.SNS.Owner { // The topic is in the state root.
		return false, nil
	}

	salt, err := c.ownSalt(ctx, e.Topic, t, *e)
	switch {
	case err != nil || salt != 0:
		return false, err
	case e.OnOwnTopic() && e.SNS == nil:
		return true, errWithdrawn
	}
	return true, nil
}

// withdrawClaims rolls back the incomplete queues that take another application's topic for their own. Call it before
// an entry is bound to that topic, because a gateway that ignores Record.Foreign would give the entry their salt.
func (c *creator) withdrawClaims(ctx context.Context, topic string) error {
	for _, e := range c.log.EntriesOn(topic) {
		if e.Bound || !e.OnOwnTopic() || e.SNS != nil {
			continue
		}

		// The caller's DescribeTopic response may be older than the claim, and show an earlier topic.
		t, err := c.server.DescribeCreated(ctx, topic)
		if err != nil || t == nil {
			return err
		}
		if _, err := c.isForeign(ctx, &e, t); !errors.Is(err, errWithdrawn) {
			return err
		}

		if _, err := c.rollBack(ctx, e, errWithdrawn, createdJournal); err != nil && !gone(err) {
			return err
		}
	}
	return nil
}

// forgetDroppedTopics forgets the remembered topics that were dropped or replaced.
func (w *scanner) forgetDroppedTopics(ctx context.Context, found *listing) error {
	for dir, remembered := range w.log.OwnTopics() {
		missed := slices.DeleteFunc(remembered, func(own replica.OwnTopic) bool {
			return found.topics[path.Join(w.names.Database, own.Path)] == own.Created
		})
		if len(missed) == 0 {
			continue
		}

		// The scan may have skipped the directory, or listed it before the topic was created.
		children, err := w.server.List(ctx, dir)
		if ydb.Denied(err) {
			continue
		}
		if err != nil {
			return err
		}

		ids := make(map[string]string, len(children))
		for _, child := range children {
			ids[child.GetName()] = ydb.TopicID(child)
		}
		for _, own := range missed {
			if ids[path.Base(own.Path)] != own.Created {
				w.log.ForgetOwnTopic(own)
			}
		}
	}
	return nil
}
