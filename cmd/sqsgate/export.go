package main

import (
	"errors"

	"sqsgate/cmd/internal/migrate"
)

// exportCommand is the part of import that only reads a server's configuration.
type exportCommand struct {
	URL string `arg:"" help:"URL of the server's SQS port. If it requires an access key, set the usual AWS variables."`

	Partial bool `help:"Succeed even if the access key may not read all queues, topics and their settings."`
}

// Validate is called by the command line parser. It rejects a file, which sqsimport would convert.
func (c *exportCommand) Validate() error {
	flags := migrate.Flags{Source: c.URL}
	if err := flags.Validate(); err != nil {
		return err
	}

	if c.URL != "" && !flags.IsEndpoint() { // The parser reports a missing URL itself.
		return errors.New("the argument must be the URL of a running server, such as http://127.0.0.1:9324; the result goes to standard output")
	}
	return nil
}

// Run prints the configuration, and its notes on standard error.
func (c *exportCommand) Run() error {
	args := []string{c.URL}
	if c.Partial {
		args = append(args, "--partial")
	}
	return execImporter(args)
}
