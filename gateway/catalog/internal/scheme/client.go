package scheme

import (
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Table_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/catalog/internal/keylock"
	"sqsgate/internal/ydb"
)

// Options configures a Client.
type Options struct {
	// Topics and Scheme are the clients of YDB's services. They are required.
	Topics Ydb_Topic_V1.TopicServiceClient
	Scheme Ydb_Scheme_V1.SchemeServiceClient
	// Tables describes the changefeeds of tables. It may be nil.
	Tables Ydb_Table_V1.TableServiceClient
	// Database is the path of the database, which must not be created as a directory.
	Database string
	// Root is the directory of the queues' topics. Only empty directories below it are removed.
	Root string
}

// Client wraps the unary calls to YDB. A call is retried while its error is retryable, and fails
// with ErrUnavailable when the context ends. A Client is safe for concurrent use.
type Client struct {
	topics   Ydb_Topic_V1.TopicServiceClient
	scheme   Ydb_Scheme_V1.SchemeServiceClient
	tables   Ydb_Table_V1.TableServiceClient // may be nil
	root     string
	database string
	// alters serializes the AlterTopic calls for each topic.
	alters *keylock.Mutex
}

// New returns a Client. It does not contact the server.
func New(o Options) *Client {
	return &Client{
		topics: o.Topics, scheme: o.Scheme, tables: o.Tables, database: o.Database, root: o.Root,
		alters: keylock.New(),
	}
}

// Describe returns the identity, the settings and the consumers of the topic, or nil if there is no topic at the path.
func (c *Client) Describe(ctx context.Context, topic string) (t *Ydb_Topic.DescribeTopicResult, err error) {
	err = Retry(ctx, func() error {
		t, err = ydb.DescribeSettings(ctx, c.topics, topic)
		return err
	})
	if ydb.Missing(err) {
		return nil, nil
	}
	return t, err
}

// DescribePartitions describes a topic and its partitions. If there is no topic, the description is empty.
func (c *Client) DescribePartitions(ctx context.Context, req ydb.DescribeRequest) (d *ydb.Description, err error) {
	err = Retry(ctx, func() error {
		d, err = ydb.Describe(ctx, c.topics, req)
		return err
	})
	if ydb.Missing(err) {
		return &ydb.Description{}, nil
	}
	return d, err
}

// Create creates the topic and its directories. If the topic already exists, it returns false
// and no error.
func (c *Client) Create(ctx context.Context, req *Ydb_Topic.CreateTopicRequest) (created bool, err error) {
	err = Retry(ctx, func() error {
		created, err = ydb.CreateTopic(ctx, c.topics, c.scheme, c.database, req)
		return err
	})
	dir := path.Dir(req.GetPath())
	belowRoot := dir != c.root && Within(dir, c.root)
	if ydb.OverLimit(err) && !errors.Is(err, ydb.ErrBackoff) && belowRoot {
		// Remove the new, empty directories, which may have used up the database's limit on paths. A failure to
		// remove them is harmless.
		result, _ := c.listDirectory(ctx, dir)
		_ = c.RemoveEmpty(ctx, dir, result.GetSelf().GetOwner())
	}
	return created, err
}

// Committed returns the committed offset of partition 0 for the consumer.
func (c *Client) Committed(ctx context.Context, topic, consumer string) (offset int64, err error) {
	err = Retry(ctx, func() error {
		offset, err = ydb.Committed(ctx, c.topics, topic, consumer, 0)
		return err
	})
	return offset, err
}

// Commit sets the committed offset of a partition for the consumer.
func (c *Client) Commit(ctx context.Context, topic, consumer string, partition, offset int64) error {
	err := Retry(ctx, func() error {
		resp, err := c.topics.CommitOffset(ctx, &Ydb_Topic.CommitOffsetRequest{
			Path: topic, Consumer: consumer, PartitionId: partition, Offset: offset,
		})
		return ydb.Operation(resp.GetOperation(), err, nil)
	})
	if err != nil {
		return fmt.Errorf("committing offset %d in partition %d of %s: %w", offset, partition, topic, err)
	}
	return nil
}

// DescribePath returns the scheme entry of a path, or nil if the path is missing or access to it is denied.
func (c *Client) DescribePath(ctx context.Context, p string) (*Ydb_Scheme.Entry, error) {
	var result Ydb_Scheme.DescribePathResult
	err := Retry(ctx, func() error {
		resp, err := c.scheme.DescribePath(ctx, &Ydb_Scheme.DescribePathRequest{Path: p})
		return ydb.Operation(resp.GetOperation(), err, &result)
	})
	if err != nil && !ydb.Missing(err) && !ydb.Denied(err) {
		return nil, fmt.Errorf("describing %s: %w", p, err)
	}
	return result.GetSelf(), nil
}

// DescribeCreated describes a topic that has just been created. A cached DescribeTopic response may still show a
// dropped topic of the same path. DescribePath is not cached, so comparing the two responses detects that case, and
// the call is retried.
func (c *Client) DescribeCreated(ctx context.Context, topic string) (t *Ydb_Topic.DescribeTopicResult, err error) {
	err = Retry(ctx, func() error {
		var self *Ydb_Scheme.Entry
		var both errgroup.Group
		both.Go(func() (err error) {
			self, err = c.DescribePath(ctx, topic)
			return err
		})
		both.Go(func() (err error) {
			t, err = c.Describe(ctx, topic)
			return err
		})
		if err := both.Wait(); err != nil {
			return err
		}
		if ydb.Predates(ydb.TopicID(t.GetSelf()), ydb.TopicID(self)) {
			return fmt.Errorf("describing topic %s: %w", topic, ErrStaleDescription)
		}
		return nil
	})
	return t, err
}

// List returns the children of the directory, or none if it does not exist.
func (c *Client) List(ctx context.Context, dir string) ([]*Ydb_Scheme.Entry, error) {
	result, err := c.listDirectory(ctx, dir)
	return result.GetChildren(), err
}

// listDirectory returns the directory and its children, or nil if it does not exist.
func (c *Client) listDirectory(ctx context.Context, dir string) (*Ydb_Scheme.ListDirectoryResult, error) {
	var result Ydb_Scheme.ListDirectoryResult
	err := Retry(ctx, func() error {
		resp, err := c.scheme.ListDirectory(ctx, &Ydb_Scheme.ListDirectoryRequest{Path: dir})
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

// RemoveEmpty removes the directory and its parents, up to but excluding the queue root, as long
// as they are empty and appear to have been created by a gateway: they have the same owner as the
// topic and no permissions of their own.
func (c *Client) RemoveEmpty(ctx context.Context, dir, owner string) error {
	for ; dir != c.root && Within(dir, c.root); dir = path.Dir(dir) {
		result, err := c.listDirectory(ctx, dir)
		self := result.GetSelf()
		if err != nil {
			return err
		}
		empty := IsDirectory(self) && len(result.GetChildren()) == 0
		ours := self.GetOwner() == owner && len(self.GetPermissions()) == 0
		if !empty || !ours {
			return nil
		}
		if removed, err := c.RemoveDirectory(ctx, dir); !removed {
			return err
		}
	}
	return nil
}

// RemoveDirectory removes a directory. It returns false and no error if the directory is not empty.
func (c *Client) RemoveDirectory(ctx context.Context, dir string) (removed bool, err error) {
	err = ydb.Repeat(ctx, func() error {
		removed, err = ydb.RemoveDirectory(ctx, c.scheme, dir)
		return err
	})
	return removed, err
}
