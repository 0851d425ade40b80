package partition

import (
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// schemeLag is how long a node may take to learn of a topic or a partition that was just created.
const schemeLag = 3 * time.Second

// readOnly recognizes a topic that can be described but rejects every write session with
// SCHEME_ERROR, as a changefeed does. The zero value is ready.
type readOnly struct {
	since time.Time // time of the first of consecutive rejections; zero if there is none
}

// check returns an ErrReadOnly if a session's error shows that the topic is read-only. partitionFound says that a later
// DescribeTopic call has found the partition.
//
// The matched error texts come from YDB's persqueue_utils.cpp, ProcessMetaCacheTopicResponse. An unknown text counts
// only if the error persists for schemeLag.
func (r *readOnly) check(err error, partitionFound bool) error {
	lagging := hasIssue(err, Ydb.StatusIds_SCHEME_ERROR, "no path") || hasIssue(err, Ydb.StatusIds_SCHEME_ERROR, "has no balancer")
	schemeError := isInit(err) && hasIssue(err, Ydb.StatusIds_SCHEME_ERROR, "")
	if !partitionFound || !schemeError || lagging {
		r.since = time.Time{}
		return nil
	}
	if r.since.IsZero() {
		r.since = time.Now()
	}
	if !hasIssue(err, Ydb.StatusIds_SCHEME_ERROR, "is not a topic") && time.Since(r.since) < schemeLag {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrReadOnly, err)
}
