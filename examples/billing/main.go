// Command billing is the producer and the two sinks of docs/billing.md.
//
//	billing produce   sends each line of its input to the queue billing.fifo
//	billing charges   stores the queue's events in PostgreSQL with package worker
//	billing ledger    stores them exactly once with package pgsink; with -reject, it sets bad events aside
//	billing retry     stores the ledger's rejected events, after a repair
//	billing follow    lets the stopped ledger pass the events that an operator has skipped
//	billing rewind    lets it store events again, after a seek back
//	billing drop      removes the stopped ledger's consumer, positions and rejects
//
// AWS_ENDPOINT_URL names the gateway, and DATABASE_URL names a database with the tables of schema.sql.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

const queue = "billing.fifo"

func main() {
	topicAPI := flag.String("ydb", "grpc://127.0.0.1:2136/local", "address and database of the Topic API")
	var l ledger
	flag.StringVar(&l.name, "ledger", "ledger", "name of the ledger's table and consumer")
	flag.BoolVar(&l.rejects, "reject", false, "let the ledger set bad events aside, instead of waiting for their repair")
	flag.Parse()
	if flag.NArg() > 1 {
		fmt.Fprintln(os.Stderr, "billing: flags must precede the command, as in: billing -reject ledger")
		os.Exit(2)
	}

	if err := run(flag.Arg(0), *topicAPI, l); err != nil {
		fmt.Fprintln(os.Stderr, "billing:", err)
		os.Exit(1)
	}
}

func run(command, topicAPI string, l ledger) error {
	switch command {
	case "produce":
		client, err := newClient(context.Background())
		if err != nil {
			return err
		}
		return produce(context.Background(), client, os.Stdin)
	case "charges", "ledger", "retry", "follow", "rewind", "drop":
		return runSink(command, topicAPI, l)
	}
	return errors.New("the command must be produce, charges, ledger, retry, follow, rewind or drop")
}

// runSink returns after a signal, once the running batches are stored.
func runSink(command, topicAPI string, l ledger) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	db, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL")) // It connects later, so a sink can start during an outage.
	if err != nil {
		return fmt.Errorf("configuring PostgreSQL: %w", err)
	}
	defer db.Close()

	if command == "charges" {
		client, err := newClient(ctx)
		if err != nil {
			return err
		}
		return charges{db}.run(ctx, client)
	}

	driver, err := ydb.Open(ctx, topicAPI, topicclient.DriverOptions())
	if err != nil {
		return fmt.Errorf("connecting to the Topic API: %w", err)
	}
	defer driver.Close(context.WithoutCancel(ctx))
	return l.run(ctx, command, db, driver)
}

func newClient(ctx context.Context) (*sqs.Client, error) {
	// The SDK rejects a custom endpoint if the AWS configuration prefers Amazon's dual-stack or FIPS hosts.
	cfg, err := config.LoadDefaultConfig(ctx,
		config.WithUseDualStackEndpoint(aws.DualStackEndpointStateDisabled),
		config.WithUseFIPSEndpoint(aws.FIPSEndpointStateDisabled))
	if err != nil {
		return nil, fmt.Errorf("configuring the AWS SDK: %w", err)
	}
	if cfg.BaseEndpoint == nil { // the SDK would use a queue in your AWS account
		return nil, errors.New("set AWS_ENDPOINT_URL to the gateway's URL, such as http://127.0.0.1:9324")
	}
	return sqs.NewFromConfig(cfg), nil
}
