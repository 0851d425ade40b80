package catalog

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/clock"
	"sqsgate/internal/ydb"
)

// This file establishes whether a gateway has created a topic.
//
// A queue whose topic seems to be missing is recorded before that topic exists, and so only claims the topic.
// DescribeTopic also reports a topic as missing if the gateway may not describe it, and another application can create
// one at any time. Nor does CreateTopic tell: stable releases of YDB report success for an existing topic, and an
// earlier attempt may have created it. So the topic itself must confirm a claim, before the queue changes or binds it.
//
// The log stores a claim as the salt of the topic's message IDs, which later entries on that topic copy. Releases up to
// 0.19 bound a claim without confirming it, so a salt alone is no proof; see ownsTopic.

// The errors of a claim that its topic refutes. The queue must be rolled back.
var (
	// errWithdrawn means that the create record was wrong about the topic or its consumer. A request that creates the queue
	// starts again, and any other finds no queue.
	errWithdrawn = fmt.Errorf("%w: its topic or consumer is not the expected one, so %w", ErrNotFound, errTryAgain)
	// errNoSplitting means that the cluster has created the topic without the settings that would confirm the claim.
	errNoSplitting = fmt.Errorf("%w: %w", ErrRejected, api.Errorf(api.UnsupportedOperation,
		"The YDB cluster ignores the autopartitioning settings of new topics. Turn on its feature flag enable_topic_split_merge."))
)

// newSalt returns the salt of a topic that is about to be created. It is even, unlike the salts of releases up to 0.20.
func newSalt() uint64 { return newIncarnation() << 1 }

// ownsTopic reports whether it is certain that a gateway has created t, which is the topic of the complete entry e. Only
// a drop needs that certainty. An odd salt may be an unconfirmed claim, so it counts only while t has sqsgate's
// autopartitioning settings.
func ownsTopic(e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) bool {
	isConfirmed := e.IDSalt%2 == 0 || hasOwnSplitting(t)
	return inStateRoot(e) || (e.OnOwnTopic() && isConfirmed)
}

// inStateRoot reports whether the topic of e is in the state root, where only gateways create topics.
func inStateRoot(e *replica.Entry) bool { return e.SNS != nil && e.SNS.Owner }

// findOwnTopic reports whether a gateway has created the topic t, and returns its salt if so. topic is its absolute path.
// held are entries on that path whose claims count even if they have left the catalog.
func (c *creator) findOwnTopic(ctx context.Context, topic string, t *Ydb_Topic.DescribeTopicResult, held ...replica.Entry) (salt uint64, own bool, err error) {
	find := func() (uint64, bool) {
		// The entries are read first, so that a claim that is bound meanwhile is not missed.
		entries := slices.Concat(held, c.log.EntriesOn(topic))
		if salt, known := c.log.KnownSalt(topic, ydb.TopicID(t.GetSelf())); known {
			return salt, true
		}
		if i := slices.IndexFunc(entries, func(e replica.Entry) bool { return confirmsClaim(t, &e) }); i >= 0 {
			return entries[i].IDSalt, true
		}
		return 0, false
	}
	if salt, own = find(); own {
		return salt, true, nil
	}

	// Another gateway may have just created the topic. Its claim is then in the log.
	if err := c.log.SharedCatchUp(ctx); err != nil {
		return 0, false, err
	}
	salt, own = find()
	return salt, own, nil
}

// confirmsClaim reports whether e claims its topic, and t is what a gateway would have created for e: it has the
// consumer and sqsgate's autopartitioning settings, and is not clearly older than the claim.
func confirmsClaim(t *Ydb_Topic.DescribeTopicResult, e *replica.Entry) bool {
	hasConsumer := ydb.ConsumerOf(t, e.Consumer) != nil
	return e.ClaimsTopic() && hasConsumer && hasOwnSplitting(t) && ageAtClaim(t, e) <= replica.MaxWriteDelay
}

// lostSplitting reports whether e claims its topic, and the cluster has created t for e without autopartitioning. Such a
// topic has the settings of most other applications' topics, so only the mark of its consumer and its age identify it.
func lostSplitting(t *Ydb_Topic.DescribeTopicResult, e *replica.Entry) bool {
	marked := ydb.AddedByGateway(ydb.ConsumerOf(t, e.Consumer))
	strategy := t.GetPartitioningSettings().GetAutoPartitioningSettings().GetStrategy()
	neverSplits := strategy <= Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_DISABLED
	return e.ClaimsTopic() && marked && neverSplits && ageAtClaim(t, e) <= clock.Tolerance
}

// ageAtClaim returns how long t had existed when e was recorded. It is negative for a later topic, and 0 if unknown.
func ageAtClaim(t *Ydb_Topic.DescribeTopicResult, e *replica.Entry) time.Duration {
	created, known := ydb.CreationTime(ydb.TopicID(t.GetSelf()))
	if !known {
		return 0
	}
	claimed := cmp.Or(e.Recorded, time.Unix(e.Created, 0).UnixMilli())
	return time.UnixMilli(claimed).Sub(created)
}

// checkOwner reports whether a gateway has created the existing topic t of the incomplete entry e. It returns errWithdrawn
// or errNoSplitting if e expects a gateway's topic, and t does not prove to be one.
func (c *creator) checkOwner(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) (own bool, err error) {
	if inStateRoot(e) {
		return true, nil
	}

	expectsOwn := e.SNS == nil && e.OnOwnTopic()
	_, own, err = c.findOwnTopic(ctx, e.Topic, t, *e)
	switch {
	case err != nil:
		return false, err
	case own, !expectsOwn:
		return own, nil
	case lostSplitting(t, e):
		return false, errNoSplitting
	}
	return false, errWithdrawn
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
