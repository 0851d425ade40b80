package catalog

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Table_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/sync/errgroup"

	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// server wraps the unary calls to YDB. A call is retried while its error is retryable, and fails
// with ErrUnavailable when the context ends.
type server struct {
	topics Ydb_Topic_V1.TopicServiceClient
	scheme Ydb_Scheme_V1.SchemeServiceClient
	tables Ydb_Table_V1.TableServiceClient // may be nil
	// root is the directory of the queues' topics.
	root string
	// database is the path of the database, which must not be created as a directory.
	database string
	// alters serializes the alters of each topic.
	alters *keyLock
}

func newServer(o Options, root string) server {
	return server{
		topics: o.Topics, scheme: o.Scheme, tables: o.Tables, database: o.Database, root: root,
		alters: &keyLock{held: map[string]*keyHolder{}},
	}
}

// describe returns the identity, the settings and the consumers of the topic, or nil if there is no topic at the path.
func (s server) describe(ctx context.Context, topic string) (t *Ydb_Topic.DescribeTopicResult, err error) {
	err = withRetry(ctx, func() error {
		t, err = ydb.DescribeSettings(ctx, s.topics, topic)
		return err
	})
	if ydb.Missing(err) {
		return nil, nil
	}
	return t, err
}

// describePartitions is describe for callers that need the partitions too. If there is no topic, the description
// is empty.
func (s server) describePartitions(ctx context.Context, req ydb.DescribeRequest) (d *ydb.Description, err error) {
	err = withRetry(ctx, func() error {
		d, err = ydb.Describe(ctx, s.topics, req)
		return err
	})
	if ydb.Missing(err) {
		return &ydb.Description{}, nil
	}
	return d, err
}

// create creates the topic and its directories. If the topic already exists, it returns false
// and no error.
func (s server) create(ctx context.Context, req *Ydb_Topic.CreateTopicRequest) (created bool, err error) {
	err = withRetry(ctx, func() error {
		created, err = ydb.CreateTopic(ctx, s.topics, s.scheme, s.database, req)
		return err
	})
	dir := path.Dir(req.GetPath())
	belowRoot := dir != s.root && within(dir, s.root)
	if ydb.OverLimit(err) && !errors.Is(err, ydb.ErrBackoff) && belowRoot {
		// The directories may have taken the last paths. An empty one that stays does no harm.
		result, _ := s.listDirectory(ctx, dir)
		_ = s.removeEmpty(ctx, dir, result.GetSelf().GetOwner())
	}
	return created, err
}

// topicMaker adapts server for ydb.TopicMaker.
type topicMaker struct{ server }

func (m topicMaker) Create(ctx context.Context, req *Ydb_Topic.CreateTopicRequest) (created bool, err error) {
	return m.create(ctx, req)
}

func (m topicMaker) Describe(ctx context.Context, topic string) (*Ydb_Topic.DescribeTopicResult, error) {
	return m.describe(ctx, topic)
}

// committed returns the committed offset of partition 0 for the consumer.
func (s server) committed(ctx context.Context, topic, consumer string) (offset int64, err error) {
	err = withRetry(ctx, func() error {
		offset, err = ydb.Committed(ctx, s.topics, topic, consumer, 0)
		return err
	})
	return offset, err
}

// end returns the offset after the last message of partition 0.
func (s server) end(ctx context.Context, topic string) (int64, error) {
	d, err := s.describePartitions(ctx, ydb.DescribeRequest{Path: topic, Stats: true})
	if err != nil {
		return 0, err
	}
	if p := d.Partition(0); p != nil {
		return p.End, nil
	}
	return 0, unavailable(fmt.Errorf("%s no longer exists", topic))
}

func (s server) commit(ctx context.Context, topic, consumer string, offset int64) error {
	err := withRetry(ctx, func() error {
		resp, err := s.topics.CommitOffset(ctx, &Ydb_Topic.CommitOffsetRequest{
			Path: topic, Consumer: consumer, Offset: offset,
		})
		return ydb.Operation(resp.GetOperation(), err, nil)
	})
	if err != nil {
		return fmt.Errorf("committing offset %d of %s: %w", offset, topic, err)
	}
	return nil
}

// describePath returns the scheme entry of a path, or nil if the path is missing or private.
func (s server) describePath(ctx context.Context, p string) (*Ydb_Scheme.Entry, error) {
	var result Ydb_Scheme.DescribePathResult
	err := withRetry(ctx, func() error {
		resp, err := s.scheme.DescribePath(ctx, &Ydb_Scheme.DescribePathRequest{Path: p})
		return ydb.Operation(resp.GetOperation(), err, &result)
	})
	if err != nil && !ydb.Missing(err) && !ydb.Denied(err) {
		return nil, fmt.Errorf("describing %s: %w", p, err)
	}
	return result.GetSelf(), nil
}

// describeCreated is describe for a topic that has just been created, when a stale description may still show a dropped
// topic of the same path. The scheme entry is not cached, so it tells the two apart.
func (s server) describeCreated(ctx context.Context, topic string) (t *Ydb_Topic.DescribeTopicResult, err error) {
	err = withRetry(ctx, func() error {
		var self *Ydb_Scheme.Entry
		var both errgroup.Group
		both.Go(func() (err error) {
			self, err = s.describePath(ctx, topic)
			return err
		})
		both.Go(func() (err error) {
			t, err = s.describe(ctx, topic)
			return err
		})
		if err := both.Wait(); err != nil {
			return err
		}
		if ydb.Predates(ydb.TopicID(t.GetSelf()), ydb.TopicID(self)) {
			return fmt.Errorf("describing topic %s: %w", topic, errStaleDescription)
		}
		return nil
	})
	return t, err
}

// list returns the children of the directory, or none if it does not exist.
func (s server) list(ctx context.Context, dir string) ([]*Ydb_Scheme.Entry, error) {
	result, err := s.listDirectory(ctx, dir)
	return result.GetChildren(), err
}

// listDirectory returns the directory and its children, or nil if it does not exist.
func (s server) listDirectory(ctx context.Context, dir string) (*Ydb_Scheme.ListDirectoryResult, error) {
	var result Ydb_Scheme.ListDirectoryResult
	err := withRetry(ctx, func() error {
		resp, err := s.scheme.ListDirectory(ctx, &Ydb_Scheme.ListDirectoryRequest{Path: dir})
		return ydb.Operation(resp.GetOperation(), err, &result)
	})
	if ydb.Missing(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", dir, err)
	}
	return &result, nil
}

// removeEmpty removes the directory and its parents, up to but excluding the queue root, as long
// as they are empty and appear to have been created by a gateway: they have the same owner as the
// topic and no permissions of their own.
func (s server) removeEmpty(ctx context.Context, dir, owner string) error {
	for ; dir != s.root && within(dir, s.root); dir = path.Dir(dir) {
		result, err := s.listDirectory(ctx, dir)
		self := result.GetSelf()
		if err != nil {
			return err
		}
		empty := isDirectory(self) && len(result.GetChildren()) == 0
		ours := self.GetOwner() == owner && len(self.GetPermissions()) == 0
		if !empty || !ours {
			return nil
		}
		if removed, err := s.removeDirectory(ctx, dir); !removed {
			return err
		}
	}
	return nil
}

// removeDirectory removes a directory. It returns false and no error if the directory is not empty.
func (s server) removeDirectory(ctx context.Context, dir string) (removed bool, err error) {
	err = ydb.Repeat(ctx, func() error {
		removed, err = ydb.RemoveDirectory(ctx, s.scheme, dir)
		return err
	})
	return removed, err
}

// rejected reports whether the server has rejected the request permanently.
func rejected(err error) bool {
	if errors.Is(err, ErrRejected) {
		return true
	}
	for _, code := range []Ydb.StatusIds_StatusCode{
		Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_SCHEME_ERROR, Ydb.StatusIds_PRECONDITION_FAILED, Ydb.StatusIds_UNSUPPORTED,
	} {
		if ydb.Is(err, code) {
			return true
		}
	}
	return false
}

// rejection turns an error for which rejected is true into ErrDatabaseLimit or ErrRejected.
func rejection(err error) error {
	if ydb.OverLimit(err) || ydb.OverConsumerLimit(err) {
		return fmt.Errorf("%w: %w", ErrDatabaseLimit, err)
	}
	return fmt.Errorf("%w: %w", ErrRejected, err)
}

// withRetry calls f until it succeeds, fails permanently, or ctx ends. It returns ErrUnavailable
// immediately if permission is denied, the disk is full, or the quota for schema operations will not
// recover in time. So it does once a description has used up its own attempts, because one topic must not
// take all the time of a scan. Conflicts with other alters are retried only maxAlterAttempts times, and changes
// without a visible effect only ydb.ConfirmAttempts times.
func withRetry(ctx context.Context, f func() error) error {
	var conflicts, unconfirmed int
	for n := 0; ; n++ {
		err := f()
		overQuota := errors.Is(err, ydb.ErrBackoff) && !ydb.OverLimit(err)
		if ydb.Denied(err) || ydb.DiskFull(err) || overQuota {
			return unavailable(err)
		}
		if errors.Is(err, ydb.ErrNotDescribed) {
			return asUnavailable(err)
		}
		if errors.Is(err, ydb.ErrUnconfirmed) {
			unconfirmed++
			if unconfirmed == ydb.ConfirmAttempts {
				return asUnavailable(err)
			}
		}
		var conflict conflictError
		if errors.As(err, &conflict) && !errors.Is(err, ErrUnavailable) {
			conflicts++
			if conflicts == maxAlterAttempts {
				return conflict.final()
			}
		} else if err == nil || !ydb.Retryable(err) {
			return err
		}
		if !backoff(ctx, n) {
			return unavailable(err)
		}
	}
}

// backoff waits before retry n, counted from 0. It returns false if ctx ends first.
func backoff(ctx context.Context, n int) bool {
	return retry.Backoff{First: 20 * time.Millisecond, Last: time.Second}.Wait(ctx, n)
}

func unavailable(cause error) error { return fmt.Errorf("%w: %w", ErrUnavailable, cause) }

// asUnavailable returns nil for nil, and otherwise an error that is ErrUnavailable.
func asUnavailable(err error) error {
	if err == nil || errors.Is(err, ErrUnavailable) {
		return err
	}
	return unavailable(err)
}

// hidden reports whether an entry of a directory belongs to YDB itself.
func hidden(name string) bool { return strings.HasPrefix(name, ".") }
