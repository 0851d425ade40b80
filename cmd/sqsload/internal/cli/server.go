package cli

import (
	"context"
	"errors"
	"os"

	"sqsgate/cmd/sqsload/internal/topic"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/internal/ydb"
)

// QuotaOff disables the per-partition write quota, so that the server itself is measured.
const QuotaOff = "--topicd-write-quota=off"

// ServerFlags are shared by the commands that start and stop their own servers.
type ServerFlags struct {
	Server      string `group:"server" required:"" type:"existingfile" placeholder:"BINARY" help:"Path of the sqsgate binary."`
	DataRoot    string `group:"server" type:"path" placeholder:"DIR" help:"Directory for the server's data. Default: the binary's directory if it is writable, or else the working directory. An in-memory file system makes syncs free and the results meaningless."`
	Connections int    `group:"load" default:"0" help:"Number of connections. Each has one request in flight. 0 means 64, and a load with a rate adds what it needs, up to 1024."`
	Body        Size   `group:"load" default:"1KiB" help:"Message body size."`
	Report      string `group:"output" type:"path" placeholder:"FILE" help:"Write the JSON report to this file."`
	ViewFlags
}

// Start starts a server with these additional flags.
func (f *ServerFlags) Start(ctx context.Context, args ...string) (*process.Server, error) {
	root, err := DataRoot(f.DataRoot, f.Server)
	if err != nil {
		return nil, err
	}
	return process.Start(ctx, f.Server, root, args...)
}

// Observe starts a server, connects to its Topic API, calls use, and then closes both.
func (f *ServerFlags) Observe(ctx context.Context, use func(*process.Server, *topic.Connection) error, args ...string) (err error) {
	server, err := f.Start(ctx, args...)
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

// Options returns the options of a load on server.
func (f *ServerFlags) Options(server *process.Server) load.Options {
	return load.Options{Endpoint: server.Endpoint(), Connections: f.Connections, BodyBytes: int(f.Body), ServerPID: server.PID}
}

// EchoCommand returns the command line of the bare HTTP server, or nil if this executable cannot be found.
func EchoCommand() []string {
	self, err := os.Executable()
	if err != nil {
		return nil
	}
	return []string{self, "echo"}
}
