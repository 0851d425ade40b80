package broker

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker/forward"
)

// checkOperation rejects operations that a correct gateway never sends.
func checkOperation(w *forward.Operation) error {
	described := kind(w.Kind).describe()
	switch {
	case described.name == "":
		return fmt.Errorf("unknown operation %d", w.Kind)
	case len(w.Handles) > api.MaxBatchEntries, len(w.Messages) > api.MaxBatchEntries:
		return errors.New("too many batch entries")
	case w.Wait < 0, w.Wait > api.MaxWaitSeconds*time.Second:
		return errors.New("a wait is out of range")
	case invalidVisibility(w.Visibility), slices.ContainsFunc(w.Timeouts, invalidVisibility):
		return errors.New("a visibility timeout is out of range")
	case w.Most < 0:
		return errors.New("the message count is negative")
	case described.check != nil:
		return described.check(w)
	}
	return nil
}

func invalidVisibility(timeout time.Duration) bool {
	return timeout < 0 || timeout > api.MaxVisibilitySeconds*time.Second
}

func checkReceive(w *forward.Operation) error {
	if w.Max < 1 || w.Max > api.MaxBatchEntries {
		return errors.New("a receive is out of range")
	}
	return nil
}

func checkVisibility(w *forward.Operation) error {
	if len(w.Handles) != len(w.Timeouts) {
		return errors.New("a visibility change is incomplete")
	}
	return nil
}

func checkPeek(w *forward.Operation) error {
	if !ValidPeek(w.Peek) {
		return errors.New("a peek is out of range")
	}
	return nil
}

func checkEdit(w *forward.Operation) error {
	if !validEdit(w.Edit) {
		return errors.New("an edit is out of range")
	}
	return nil
}
