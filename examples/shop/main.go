// Command shop is the Topic API side of the mixed pipeline in docs/pipeline.md.
//
//	shop write    writes three compressed events to the topic of the queue orders.fifo
//	shop read     prints the topic's new events, with a consumer of its own
//
// It logs in with TOPIC_USER and TOPIC_PASSWORD, if those variables are set.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

// timeout bounds the program, which would otherwise wait until an outage ends.
const timeout = time.Minute

func main() {
	database := flag.String("ydb", "grpc://127.0.0.1:2136/local", "address and database of the Topic API")
	flag.Parse()

	if err := run(*database, flag.Arg(0)); err != nil {
		fmt.Fprintln(os.Stderr, "shop:", err)
		os.Exit(1)
	}
}

func run(database, command string) error {
	if command != "write" && command != "read" {
		return errors.New("the command must be write or read")
	}

	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	options := []ydb.Option{topicclient.DriverOptions()}
	if user := os.Getenv("TOPIC_USER"); user != "" {
		options = append(options, ydb.WithStaticCredentials(user, os.Getenv("TOPIC_PASSWORD")))
	}
	db, err := ydb.Open(ctx, database, options...)
	if err != nil {
		return fmt.Errorf("connecting to the Topic API: %w", err)
	}
	defer db.Close(context.WithoutCancel(ctx))

	if command == "write" {
		return write(ctx, db)
	}
	return read(ctx, db)
}
