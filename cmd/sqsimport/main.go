package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/alecthomas/kong"

	"sqsgate/cmd/internal/migrate"
)

func main() {
	flags := parseFlags(os.Args[1:], os.Stderr, os.Exit)

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	if err := run(ctx, flags, os.Stdout, os.Stderr); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "sqsimport:", printableError{err}) // there is nowhere else to report it
		os.Exit(1)
	}
}

// parseFlags calls exit after it has printed the help or an error.
func parseFlags(args []string, stderr io.Writer, exit func(int)) *migrate.Flags {
	flags := new(migrate.Flags)
	parser := kong.Must(flags,
		kong.Name("sqsimport"),
		kong.Description("Print the queues and SNS topics of an endpoint as a file for `sqsgate serve --config`, or move the queues with their messages."),
		kong.Writers(os.Stdout, stderr),
		kong.Exit(exit),
	)

	if _, err := parser.Parse(args); err != nil {
		parser.FatalIfErrorf(printableError{err})
	}
	return flags
}

func run(ctx context.Context, flags *migrate.Flags, stdout, stderr io.Writer) error {
	if !flags.IsEndpoint() {
		plan, err := migrate.ReadFile(flags.Source, flags.Environment)
		if err != nil {
			return err
		}
		return plan.WriteYAML(stdout, stderr)
	}
	source, err := connectSource(ctx, flags)
	if err != nil {
		return err
	}
	if flags.Messages {
		if err := source.checkNotAQueue(ctx); err != nil {
			return err
		}
	}
	plan, err := source.readQueues(ctx, flags.Prefix)
	if err != nil {
		return fmt.Errorf("reading the queues of %s: %w", flags.Source, err)
	}
	topics := topicReader{client: source.snsClient(), plan: plan}
	if err := topics.read(ctx, flags.Prefix); err != nil {
		if !flags.Messages || ctx.Err() != nil {
			return fmt.Errorf("reading the SNS topics of %s: %w", flags.Source, err)
		}
		// A move needs no topics.
		plan.Topics = nil
		plan.Notef("SNS topics are not imported, because they cannot be read: %.400q", err.Error())
	}
	if !flags.Messages {
		plan.DropUnusedConsumers()
	}
	if flags.Messages && len(plan.Topics) > 0 {
		plan.Notef("--messages creates only queues at --to; to create the topics, start sqsgate with the printed configuration")
	}
	if err := plan.WriteYAML(stdout, stderr); err != nil || !flags.Messages {
		return err
	}
	target, err := connectTarget(ctx, flags)
	if err != nil {
		return err
	}
	if err := checkDistinctDatabases(ctx, plan, source, target); err != nil {
		return err
	}
	if err := target.createQueues(ctx, plan, stderr); err != nil {
		return fmt.Errorf("creating the queues at %s: %w", flags.To, err)
	}
	return moveAll(ctx, plan, source, target, stderr)
}
