// Command writer writes the lines of its input to a topic with package topicclient. It puts each group into the
// partition that SQS senders use, so that a FIFO queue keeps the group's order.
//
// A line is a group, a space and a body. With -group, it is only a body.
//
//	echo 'customer-17 paid' | writer -topic orders.fifo
//	echo 'paid' | writer -topic orders.fifo -group customer-17 -compression zstd -attribute tenant=acme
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

	"sqsgate/topicclient"
)

// timeout bounds each call, which would otherwise wait until an outage ends.
const timeout = 30 * time.Second

type options struct {
	database, topic, group string
	compression            topicclient.Compression
	attributes             map[string]string
}

func main() {
	o := options{attributes: map[string]string{"origin": "checkout"}}
	flag.StringVar(&o.database, "ydb", "grpc://127.0.0.1:2136/local", "address and database of the Topic API")
	flag.StringVar(&o.topic, "topic", "orders.fifo", "topic of an existing queue")
	flag.StringVar(&o.group, "group", "", "group of all messages (default: the first word of each line)")
	flag.Func("compression", "gzip or zstd (default: none)", o.setCompression)
	flag.Func("attribute", "further attribute of all messages, as `name=value`; repeatable", o.addAttribute)
	flag.Parse()

	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "writer:", err)
		os.Exit(1)
	}
}

func (o *options) setCompression(name string) error {
	switch name {
	case "gzip":
		o.compression = topicclient.Gzip
	case "zstd":
		o.compression = topicclient.Zstd
	default:
		return errors.New("want gzip or zstd")
	}
	return nil
}

func (o *options) addAttribute(pair string) error {
	name, value, found := strings.Cut(pair, "=")
	if !found {
		return errors.New("want name=value")
	}
	o.attributes[name] = value
	return nil
}

func run(o options) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	db, err := ydb.Open(ctx, o.database, topicclient.DriverOptions())
	if err != nil {
		return fmt.Errorf("connecting to the Topic API: %w", err)
	}
	defer withTimeout(db.Close)

	writer, err := topicclient.OpenWriter(ctx, topicclient.WriterOptions{Driver: db, Topic: o.topic, Compression: o.compression})
	if err != nil {
		return err
	}
	defer withTimeout(writer.Close)

	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		message := o.message(lines.Text())
		if err := withTimeout(func(ctx context.Context) error { return writer.Write(ctx, message) }); err != nil {
			return fmt.Errorf("writing %q: %w", lines.Text(), err)
		}
		fmt.Println("stored:", lines.Text())
	}
	return lines.Err()
}

func (o *options) message(line string) topicclient.Message {
	group, body := o.group, line
	if group == "" {
		group, body, _ = strings.Cut(line, " ")
	}
	return topicclient.Message{Body: []byte(body), GroupID: group, Attributes: o.attributes}
}

func withTimeout(call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return call(ctx)
}
