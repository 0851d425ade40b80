package declare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
)

// declareDespiteDeletions applies the declarations. If that fails after a client has deleted a queue or SNS topic that
// was already created or found, it starts again at once. Such a failure is no error in the declarations. It must not
// count as a failed attempt either, because the waiting requests would then get their errors without a delay.
//
// It starts again only once for each name, because a client that keeps deleting would otherwise keep it from returning.
func (s *Declarer) declareDespiteDeletions(ctx context.Context, queues []Queue, topics []declared.Topic) error {
	deletedBefore := map[string]bool{}
	for {
		r := &attempt{Declarer: s, atOnce: s.concurrency(queues, topics), progress: progress{reported: time.Now()}}
		err := r.declareAll(ctx, queues, topics)
		if err == nil || errors.Is(err, ErrPeriodDenied) { // Everything else has been applied.
			return err
		}

		name, found := r.firstDeleted()
		if !found {
			return err
		}
		if deletedBefore[name] {
			return retryableAfterDeletion(name, err)
		}

		deletedBefore[name] = true
		r.logOf(name).Info("declared queue or topic was deleted; applying the declarations again")
	}
}

func (r *attempt) noteReached(q catalog.Queue) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reached = append(r.reached, q)
}

// firstDeleted returns the lowest name of a queue or SNS topic that has left the catalog since the attempt reached it,
// even if a new one has that name.
func (r *attempt) firstDeleted() (name string, found bool) {
	slices.SortFunc(r.reached, func(a, b catalog.Queue) int { return strings.Compare(a.Name, b.Name) })
	i := slices.IndexFunc(r.reached, func(q catalog.Queue) bool { return r.storedEntry(q.Name).Incarnation != q.Incarnation })
	if i < 0 {
		return "", false
	}
	return r.reached[i].Name, true
}

// retryableAfterDeletion returns an error that does not blame the declarations, because a deletion may have caused err.
func retryableAfterDeletion(name string, err error) error {
	if needsAnotherAttempt(err) {
		return err
	}

	// Only the text is kept, because the server exits if it finds a QueueError or a declared.Error.
	return fmt.Errorf("%s keeps being deleted; the last error was: %s", entry.Describe(name), err.Error())
}
