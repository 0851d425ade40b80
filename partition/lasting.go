package partition

import (
	"errors"

	"sqsgate/internal/ydb"
)

// IsLasting reports whether a failed write will keep failing until an operator acts: the topic is gone, a permission is
// missing, or the server calls the request invalid. A timeout, an outage and an overload are not lasting.
func IsLasting(err error) bool {
	return errors.Is(err, ErrTopicGone) || ydb.Denied(err) || classify(err) == failureBad
}
