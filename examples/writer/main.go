// Command writer writes the lines of its input to a topic with the YDB SDK. It puts each group into the
// partition that SQS senders use, so that a FIFO queue keeps the group's order.
//
// A line is a group, a space and a body. With -group, it is only a body.
//
//	echo 'customer-17 paid' | writer -topic orders.fifo
//	echo 'paid' | writer -topic orders.fifo -group customer-17
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
	"google.golang.org/grpc"
)

// timeout bounds each call, because the SDK can wait without end. It leaves room for the SDK's backoff after a split.
const timeout = 30 * time.Second

// A writer that has missed a split is replaced up to maxRestarts times for one line.
const (
	maxRestarts  = 10
	restartPause = 500 * time.Millisecond
)

func main() {
	database := flag.String("ydb", "grpc://127.0.0.1:2136/local", "address and database of the Topic API")
	topic := flag.String("topic", "orders.fifo", "topic of an existing queue")
	group := flag.String("group", "", "group of all messages (default: the first word of each line)")
	flag.Parse()

	if err := run(*database, *topic, *group); err != nil {
		fmt.Fprintln(os.Stderr, "writer:", err)
		os.Exit(1)
	}
}

func run(database, topic, group string) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	// Without this option, gRPC first waits for a DNS TXT record, and some DNS servers never respond to that query.
	skipTXTLookup := config.WithGrpcOptions(grpc.WithDisableServiceConfig())
	db, err := ydb.Open(ctx, database, ydb.With(skipTXTLookup))
	if err != nil {
		return fmt.Errorf("connecting to the Topic API: %w", err)
	}
	defer withTimeout(db.Close)

	out := &output{db: db, topic: topic, group: group}
	defer out.close()

	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		err := out.write(lines.Text())
		for restarts := 0; errors.Is(err, errNoPartition) && restarts < maxRestarts; restarts++ {
			out.close()
			time.Sleep(restartPause)
			err = out.write(lines.Text())
		}
		if err != nil {
			return fmt.Errorf("writing %q, which may be stored nevertheless: %w", lines.Text(), err)
		}
		fmt.Println("stored:", lines.Text())
	}
	return lines.Err()
}

// output writes lines to a topic.
type output struct {
	db           *ydb.Driver
	topic, group string
	writer       *topicwriter.Writer // nil until the next write
}

func (o *output) write(line string) (err error) {
	switch {
	case o.writer != nil:
	case o.group == "":
		o.writer, err = startKeyedWriter(o.db, o.topic)
	default:
		o.writer, err = startGroupWriter(o.db, o.topic, o.group)
	}
	if err != nil {
		return fmt.Errorf("starting the writer: %w", err)
	}

	return withTimeout(func(ctx context.Context) error { return o.writer.Write(ctx, parseLine(line, o.group)) })
}

func (o *output) close() {
	if o.writer != nil {
		_ = withTimeout(o.writer.Close) // Each write has waited for its own result.
		o.writer = nil
	}
}

func parseLine(line, group string) topicwriter.Message {
	if group != "" {
		return newMessage(group, line)
	}

	group, body, _ := strings.Cut(line, " ")
	return newKeyedMessage(group, body)
}

func withTimeout(call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return call(ctx)
}
