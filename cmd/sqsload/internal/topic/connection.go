package topic

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

const (
	connectTimeout = 10 * time.Second
	readyPoll      = 20 * time.Millisecond
	closeTimeout   = 5 * time.Second
)

// Options describe how to reach the Topic API.
type Options struct {
	Connection  ydb.Options
	AllowRemote bool   // false: the address must be a loopback address
	Root        string // directory of the queues' topics, relative to the database
	Consumer    string // consumer whose offsets are reported; empty: the one that backs the queue
}

// Connection is a connection to the Topic API.
type Connection struct {
	options Options
	conn    *ydb.Conn
}

// Connect waits for the outcome of the first attempt, 10 s at most.
func Connect(ctx context.Context, o Options) (*Connection, error) {
	if err := allowed(ctx, o); err != nil {
		return nil, err
	}
	if !o.AllowRemote {
		o.Connection.Dial = dialLocal // discovery may name other machines
	}
	conn, err := ydb.Dial(ctx, o.Connection)
	if err != nil {
		return nil, err
	}
	c := &Connection{options: o, conn: conn}
	if err := c.wait(ctx); err != nil {
		c.Close()
		return nil, fmt.Errorf("the Topic API is not responding: %w", err)
	}
	return c, nil
}

func (c *Connection) wait(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	for {
		if err := c.conn.Ready(); !errors.Is(err, ydb.ErrConnecting) || !retry.Wait(ctx, readyPoll, nil) {
			return err
		}
	}
}

// Source returns the partitions of a queue.
func (c *Connection) Source(queue string) series.Source {
	return &source{
		topics: c.conn.Topics(), consumer: c.options.Consumer,
		path: c.path(queue),
	}
}

// Close closes the connection.
func (c *Connection) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = c.conn.Close(ctx) // nothing was written
}

func dialLocal(ctx context.Context, address string) (net.Conn, error) {
	dialer := net.Dialer{Control: sqs.OnlyLoopback}
	return dialer.DialContext(ctx, "tcp", address)
}

// allowed checks the address itself, because dialing a rejected address would retry for a long time.
func allowed(ctx context.Context, o Options) error {
	if _, err := ydb.ParseDSN(o.Connection.DSN); err != nil || o.AllowRemote {
		return err
	}
	u, err := url.Parse(o.Connection.DSN)
	if err != nil || u.Hostname() == "" {
		return nil // Dial reports the malformed address.
	}
	addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname())
	if err != nil {
		return fmt.Errorf("address of the Topic API: %w", err)
	}
	for _, a := range addresses {
		if !a.Unmap().IsLoopback() {
			return fmt.Errorf("topic API at %s: %w", u.Host, sqs.ErrRemote)
		}
	}
	return nil
}
