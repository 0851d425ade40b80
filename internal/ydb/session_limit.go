package ydb

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

const (
	// sessionLimitHeader is the response header in which topicd states its limit. YDB sends none.
	sessionLimitHeader  = "x-topicd-session-limit"
	sessionLimitTimeout = 2 * time.Second
)

// SessionLimit asks the server how many read and write sessions it accepts. It returns 0 if there is no limit, as for an
// in-process connection, or if the server does not tell.
func (c *Conn) SessionLimit(ctx context.Context) int64 {
	if c.link == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, sessionLimitTimeout)
	defer cancel()

	var header metadata.MD
	if _, err := c.scheme.DescribePath(ctx, &Ydb_Scheme.DescribePathRequest{Path: c.database}, grpc.Header(&header)); err != nil {
		return 0
	}
	limit, err := strconv.ParseInt(strings.Join(header.Get(sessionLimitHeader), ","), 10, 64)
	if err != nil {
		return 0
	}
	return limit
}
