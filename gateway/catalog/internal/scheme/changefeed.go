package scheme

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Table"

	"sqsgate/internal/ydb"
)

// IsChangefeed reports whether the topic belongs to a table. It is false if the gateway has no permission to describe
// the topic's parent.
func (c *Client) IsChangefeed(ctx context.Context, topic string) (bool, error) {
	parent, err := c.ParentType(ctx, topic)
	return parent == Ydb_Scheme.Entry_TABLE, err
}

// ParentType returns the type of the topic's parent. The type is unspecified if the parent is missing or access to it
// is denied.
func (c *Client) ParentType(ctx context.Context, topic string) (Ydb_Scheme.Entry_Type, error) {
	parent := path.Dir(topic)
	if parent == c.database {
		return Ydb_Scheme.Entry_DATABASE, nil
	}
	self, err := c.DescribePath(ctx, parent)
	return self.GetType(), err
}

// Changefeeds returns the paths of a table's changefeeds. It requires Options.Tables.
func (c *Client) Changefeeds(ctx context.Context, table string) ([]string, error) {
	var result Ydb_Table.DescribeTableResult
	err := Retry(ctx, func() error {
		// YDB needs no session for this call (ydb/core/grpc_services/rpc_describe_table.cpp).
		resp, err := c.tables.DescribeTable(ctx, &Ydb_Table.DescribeTableRequest{Path: table})
		return ydb.Operation(resp.GetOperation(), err, &result)
	})
	if err != nil {
		return nil, fmt.Errorf("describing table %s: %w", table, err)
	}
	var feeds []string
	for _, feed := range result.GetChangefeeds() {
		feeds = append(feeds, path.Join(table, feed.GetName()))
	}
	return feeds, nil
}

// mayHaveChangefeed reports whether an existing table has the changefeed. It returns true if that
// cannot be determined.
func (c *Client) mayHaveChangefeed(ctx context.Context, feed string) (bool, error) {
	if c.tables == nil {
		return true, nil
	}
	feeds, err := c.Changefeeds(ctx, path.Dir(feed))
	if ydb.Missing(err) || ydb.Denied(err) {
		return true, nil
	}
	return slices.Contains(feeds, feed), err
}
