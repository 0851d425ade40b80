package pending

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
)

const (
	// newEntryAge is how long after its creation a queue or SNS topic counts as new; see Entry.isNew.
	newEntryAge = 5 * time.Minute
	// pollInterval is how often a request whose error is delayed checks the catalog in memory.
	pollInterval = 50 * time.Millisecond
	// stillPending is the value of Entry.pendingUntil while the entry is pending.
	stillPending = math.MaxInt64
)

// Err fails a request that has overtaken a declaration.
var Err = api.Errorf(api.ServiceUnavailable, "The server has not yet applied the declaration of this queue or topic. Try again later.")

// Need says what a request depends on.
type Need uint8

const (
	// Existence is the need of most requests: the queue or SNS topic must exist.
	Existence Need = iota
	// AllParts also requires a new queue's redrive policy, or a new SNS topic's subscriptions.
	AllParts
)

// Entry is a declared queue or SNS topic. A nil *Entry stands for one that is not declared, and is never pending.
//
// Some methods take the argument start, which is the catalog's position when the request began.
type Entry struct {
	table      *Table
	name       string // in the catalog
	hasRedrive bool
	// subscriptions has the two names that each subscription can have in the catalog.
	subscriptions [][2]string

	// pendingUntil is the catalog's position when the entry stopped being pending, or stillPending.
	pendingUntil atomic.Int64
}

// Settle records that the entry is no longer pending.
func (e *Entry) Settle() {
	if e != nil {
		e.pendingUntil.CompareAndSwap(stillPending, e.table.catalog.Position())
	}
}

// DeclaresSubscription reports whether an SNS topic's declaration has the subscription with this name in the catalog.
func (e *Entry) DeclaresSubscription(name string) bool {
	return e != nil && slices.ContainsFunc(e.subscriptions, func(names [2]string) bool { return slices.Contains(names[:], name) })
}

// isPending reports whether this gateway has yet to apply the entry.
func (e *Entry) isPending() bool { return e != nil && e.pendingUntil.Load() == stillPending }

// WasPending reports whether the entry is pending, or was so at some position after start.
func (e *Entry) WasPending(start int64) bool { return e != nil && start < e.pendingUntil.Load() }

// MayHaveChanged reports whether the declarations may have created or changed the entry since start. What the request
// has read about it is then out of date.
func (e *Entry) MayHaveChanged(start int64) bool {
	return e.WasPending(start) && e.table.catalog.Position() != start
}

// DeclaredName returns a queue's name as the declaration of its subscription to this SNS topic spells it. If there is
// none, it returns the name unchanged.
func (e *Entry) DeclaredName(queue string) string {
	if e == nil {
		return queue
	}

	for _, names := range e.subscriptions {
		if _, other := entry.Split(names[1]); other == queue {
			_, declared := entry.Split(names[0])
			return declared
		}
	}
	return queue
}

// IsAwaited reports whether the entry is missing, and only the declarations may create it. It reads only memory.
func (e *Entry) IsAwaited() bool { return e.lack(Existence) != "" }

// Check returns Err if the entry is pending, and lacks something that a request needs.
//
// It delays the error until a retry would succeed or ctx ends, because some SDKs use up their attempts within a second.
// The request must not continue even then: it was authorized without the declared policy, and its client may have sent
// it again.
func (e *Entry) Check(ctx context.Context, need Need) error {
	if e.lack(need) == "" {
		return nil
	}

	// The catalog may not be loaded yet, or another gateway may just have created what is missing.
	if err := e.table.catalog.SNS().CatchUp(ctx); err != nil {
		return err
	}
	missing := e.lack(need)
	if missing == "" {
		return nil
	}

	for e.isWorthWaiting(need) {
		if !retry.Wait(ctx, pollInterval, nil) {
			break
		}
	}
	return fmt.Errorf("%w (%s is missing)", Err, missing)
}

// CheckMissed is Check for a request whose lookup has missed the entry. It also returns Err if the declarations have
// created the entry since. If it returns nil, the entry may be reported as missing.
func (e *Entry) CheckMissed(ctx context.Context, need Need, start int64) error {
	if err := e.Check(ctx, need); err != nil {
		return err
	}
	if !e.MayHaveChanged(start) {
		return nil
	}

	if _, exists := e.stored(); exists {
		return fmt.Errorf("%w (%s has just been created)", Err, e.name)
	}
	return nil
}

func (e *Entry) isWorthWaiting(need Need) bool {
	return e.lack(need) != "" && !e.table.isFailing() && !e.table.draining.Load()
}

// lack names what a pending entry lacks to meet a need, or returns "".
func (e *Entry) lack(need Need) string {
	if !e.isPending() {
		return ""
	}

	stored, exists := e.stored()
	switch {
	case !exists && !e.table.isStuck():
		return e.name
	case exists && need == AllParts:
		return e.missingPart(&stored)
	}
	return ""
}

// isComplete reports whether the entry is fully created, and lacks nothing that a request could need.
func (e *Entry) isComplete() bool {
	stored, exists := e.stored()
	return exists && e.table.catalog.LastError(e.name) == nil && e.missingPart(&stored) == ""
}

// missingPart names the first declared part that a new queue or SNS topic lacks, or returns "".
func (e *Entry) missingPart(stored *catalog.Queue) string {
	if !e.isNew(stored) {
		return ""
	}
	if e.hasRedrive && stored.Attributes[api.AttrRedrivePolicy] == "" {
		return api.AttrRedrivePolicy
	}

	for _, names := range e.subscriptions {
		if _, exists := StoredSubscription(e.table.catalog, names); !exists {
			return names[0]
		}
	}
	return ""
}

// isNew reports whether a queue or SNS topic rejects requests while a declared part is missing. An older one may be in use,
// and a declaration that keeps failing must not stop it. One that was new when the declarations began stays so until they
// are stuck, because a quota can delay them for longer than newEntryAge.
func (e *Entry) isNew(stored *catalog.Queue) bool {
	age := e.table.catalog.ServerTime().Sub(time.Unix(stored.Created, 0))
	wasNew := age-e.table.pendingFor() < newEntryAge
	return age < newEntryAge || (wasNew && !e.table.isStuck())
}

// stored returns the queue or SNS topic from the catalog in memory.
func (e *Entry) stored() (q catalog.Queue, exists bool) {
	if !entry.Is(e.name) {
		return e.table.catalog.Cached(e.name)
	}

	q, _, exists = e.table.catalog.SNS().Cached(e.name)
	return q, exists
}

// WarnOfDeletion logs that a client has deleted a declared queue, SNS topic or subscription. A queue that
// returns on a topic that was kept delivers that topic's messages again.
func WarnOfDeletion(log *slog.Logger, name string) {
	entry.Logger(log, name).Warn("a declared queue, SNS topic or subscription was deleted, and returns when a gateway starts; remove it from every configuration file")
}
