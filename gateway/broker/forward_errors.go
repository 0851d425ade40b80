package broker

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/ydb"
)

// The peer codes of errors that are not sentinels. errorTable has the others. Release 0.22 has also used 1002.
const (
	unmovable = 1000 // *consumer.UnmovableError
	diskFull  = 1001 // a write that failed because of ydb.DiskFull
)

// ownersError is a forwarded error, with the result of Classify at the queue owner.
type ownersError struct {
	error
	class   Class
	details []any
}

func (e *ownersError) Unwrap() error { return e.error }

// encodeError converts an error for another gateway. It adds the class and details unless the peer code implies them.
func encodeError(err error) *forward.Error {
	if err == nil {
		return nil
	}
	e := encodeIdentity(err)

	class, details := Classify(err)
	impliedClass, impliedDetails := Classify(decodeIdentity(e))
	if class == impliedClass && slices.Equal(details, impliedDetails) {
		return e
	}

	e.Class = new(uint8(class))
	for _, detail := range details {
		e.Details = append(e.Details, fmt.Sprint(detail))
	}
	return e
}

func decodeError(e *forward.Error) error {
	if e == nil {
		return nil
	}
	err := decodeIdentity(e)
	if e.Class == nil || Class(*e.Class) >= Classes { // A later release may have more classes.
		return err
	}

	classified := &ownersError{error: err, class: Class(*e.Class)}
	for _, detail := range e.Details {
		classified.details = append(classified.details, detail)
	}
	return classified
}

// encodeIdentity encodes what errors.Is and errors.As must find in err at another gateway.
func encodeIdentity(err error) *forward.Error {
	if cannot, ok := errors.AsType[*consumer.UnmovableError](err); ok {
		return &forward.Error{Of: unmovable, Text: cannot.Reason.Error()}
	}
	if rejection, ok := errors.AsType[*ydb.Error](err); ok && ydb.DiskFull(err) && !retryable(err) {
		return &forward.Error{Of: diskFull, Text: rejection.Issues}
	}

	// Of several sentinels, every release sends the one with the lowest code.
	e := &forward.Error{Text: err.Error()}
	for _, row := range errorTable {
		lower := row.code != 0 && (e.Of == 0 || row.code < e.Of)
		if lower && row.matches(err) {
			e.Of = row.code
		}
	}
	return e
}

func decodeIdentity(e *forward.Error) error {
	switch e.Of {
	case unmovable:
		return &consumer.UnmovableError{Reason: errors.New(e.Text)}
	case diskFull:
		return fmt.Errorf("at the queue owner: %w", &ydb.Error{Code: Ydb.StatusIds_OVERLOADED, Issues: e.Text})
	}

	sentinel := sentinelOf(e.Of)
	if e.Text == sentinel.Error() {
		return sentinel
	}
	return fmt.Errorf("%w: at the queue owner: %s", sentinel, e.Text)
}

// sentinelOf returns the sentinel with a peer code. For 0 or an unknown code, it returns consumer.ErrUnavailable.
func sentinelOf(code int) error {
	i := slices.IndexFunc(errorTable, func(row errorRow) bool { return row.code == code })
	if code == 0 || i < 0 {
		return consumer.ErrUnavailable
	}
	return errorTable[i].sentinel
}
