package main

import (
	"context"
	"errors"
	"path/filepath"

	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/cmd/sqsload/topic"
	"sqsgate/internal/ydb"
)

// serverFlags are shared by the commands that start and stop their own servers.
type serverFlags struct {
	Server      string `group:"server" required:"" type:"existingfile" placeholder:"BINARY" help:"Path of the sqsgate binary."`
	DataRoot    string `group:"server" type:"path" placeholder:"DIR" help:"Directory for the server's data. Default: the binary's directory. An in-memory file system makes syncs free and the results meaningless."`
	Connections int    `group:"load" default:"0" help:"Number of connections. Each has one request in flight. 0 means 64, and a load with a rate adds what it needs, up to 1024."`
	Body        size   `group:"load" default:"1KiB" help:"Message body size."`
	Report      string `group:"output" type:"path" placeholder:"FILE" help:"Write the JSON report to this file."`
	viewFlags
}

func (f *serverFlags) dataRoot() string {
	if f.DataRoot != "" {
		return f.DataRoot
	}
	return filepath.Dir(f.Server)
}

func (f *serverFlags) start(ctx context.Context, args ...string) (*process.Server, error) {
	return process.Start(ctx, f.Server, f.dataRoot(), args...)
}

// observe starts a server, connects to its Topic API, calls use, and then closes both.
func (f *serverFlags) observe(ctx context.Context, use func(*process.Server, *topic.Connection) error, args ...string) (err error) {
	server, err := f.start(ctx, args...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	topics, err := topic.Connect(ctx, topic.Options{Connection: ydb.Options{DSN: server.TopicDSN()}})
	if err != nil {
		return err
	}
	defer topics.Close()
	return use(server, topics)
}

// options returns the options of a load on server.
func (f *serverFlags) options(server *process.Server) (load.Options, error) {
	endpoint, err := sqs.ParseEndpoint(server.Endpoint(), false)
	return load.Options{
		Endpoint: endpoint, Connections: f.Connections, BodyBytes: int(f.Body), ServerPID: server.PID,
	}, err
}
