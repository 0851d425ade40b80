package limits

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
)

// echo runs the send scenario against a server that reads each request and responds immediately.
func echo(ctx context.Context, o Options) (out report.Limit, err error) {
	url, pid, stop, err := startEcho(ctx, o.Echo)
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	endpoint, err := sqs.ParseEndpoint(url, false)
	if err != nil {
		return out, err
	}
	r, err := load.Run(ctx, load.Options{
		Endpoint: endpoint, Scenario: load.Send, Connections: o.Connections, BodyBytes: max(o.Body, 80),
		Warmup: o.Duration / 4, Duration: o.Duration, ServerPID: func() int { return pid },
	})
	if err != nil {
		return out, err
	}
	if n := r.TotalErrors(); n > 0 {
		return out, errors.New("requests to the bare HTTP server failed")
	}
	c := r.Calls["send"]
	return report.Limit{PerSecond: c.CallsPerSecond, P50MS: c.P50MS, P99MS: c.P99MS, ServerMicros: r.ServerMicros()}, nil
}

// startEcho starts Serve, in a separate process if a command is given. Otherwise pid is 0.
func startEcho(ctx context.Context, command []string) (url string, pid int, stop func() error, err error) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	reader, writer := io.Pipe()
	if len(command) == 0 {
		go func() { ended <- Serve(ctx, writer) }()
	} else {
		// The child exits when its standard input closes, even if this process is killed.
		process := exec.CommandContext(ctx, command[0], command[1:]...)
		process.Stdout = writer
		if _, err := process.StdinPipe(); err != nil {
			cancel()
			return "", 0, nil, err
		}
		if err := process.Start(); err != nil {
			cancel()
			return "", 0, nil, err
		}
		pid = process.Process.Pid
		go func() {
			err := process.Wait()
			if ctx.Err() != nil {
				err = nil // it was killed
			}
			ended <- errors.Join(err, writer.Close())
		}()
	}
	stop = func() error {
		cancel()
		return errors.Join(reader.Close(), <-ended)
	}
	url, err = bufio.NewReader(reader).ReadString('\n')
	if err != nil {
		return "", 0, nil, errors.Join(fmt.Errorf("starting the bare server: %w", err), stop())
	}
	return strings.TrimSpace(url), pid, stop, nil
}

// Serve responds to every request immediately, on a free loopback port, until ctx ends. It first
// prints its URL on one line.
func Serve(ctx context.Context, out io.Writer) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	server := &http.Server{Handler: http.HandlerFunc(respond), ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })() // server.Serve reports the shutdown.
	if _, err := fmt.Fprintf(out, "http://%s\n", listener.Addr()); err != nil {
		return errors.Join(err, listener.Close())
	}
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func respond(w http.ResponseWriter, r *http.Request) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return // The client has disconnected.
	}
	w.Header().Set("Content-Type", "application/x-amz-json-1.0")
	_, _ = io.WriteString(w, `{"QueueUrl":"http://127.0.0.1/000000000000/echo","MessageId":"00000000-0000-0000-0000-000000000000"}`) // The client may have disconnected.
}
