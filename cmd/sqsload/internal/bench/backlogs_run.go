package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/outage"
	"sqsgate/cmd/sqsload/internal/topic"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/internal/ydb"
)

const (
	// backlogsDurations is for how many times --duration the workers go on once all queues are served.
	backlogsDurations = 3

	// The gateway that sends the backlogs needs memory for their deduplication IDs, which arrive unusually fast.
	fillingMemory   = "--available-memory=8GiB"
	readBytes       = "sqsgate_topicd_read_bytes"
	subscriptionLag = "sqsgate_subscription_lag_messages"
)

// backlogsRun is what was measured of a workload.
type backlogsRun struct {
	outage.Result
	peakBytes int64
	cpu       time.Duration // of the gateway, since its start
	readBytes int64
	lost      int64 // messages
}

// backlogsServers is the processes of a workload. With the embedded server, they are the same one.
type backlogsServers struct {
	topics, gateway *process.Server
	secret          string // the flag
}

// measureBacklogs sends the backlogs through one gateway, and measures the one that replaces it.
func (c *Command) measureBacklogs(ctx context.Context, w backlogsWorkload) (run backlogsRun, err error) {
	servers, err := c.startBacklogsServers(ctx, w.deployment)
	if err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, servers.close()) }()

	endpoint := servers.gateway.Endpoint()
	backlogs, err := outage.Fill(ctx, endpoint, w.Shape)
	if err != nil {
		return run, err
	}

	switch {
	case w.Records != "":
		err = servers.writeRecords(ctx, backlogs)
	case w.deployment == cloudTakeover:
		backlogs.Work(ctx, endpoint, 0) // The gateway is killed with its queues open.
		err = servers.takeOver(ctx)
	default:
		servers.gateway.ReplaceFlag(fillingMemory, measuredMemory())
		err = servers.gateway.RestartGracefully(ctx)
	}
	if err != nil {
		return run, err
	}

	run, err = c.workOnBacklogs(ctx, servers, backlogs)
	if err != nil || c.Profiles == "" {
		return run, err
	}
	return run, servers.gateway.Profile(ctx, "heap", filepath.Join(c.Profiles, w.name()+".heap.pprof"))
}

func measuredMemory() string { return fmt.Sprintf("--available-memory=%dMiB", backlogsMiB) }

func (c *Command) startBacklogsServers(ctx context.Context, d deployment) (*backlogsServers, error) {
	if d == embeddedRestart {
		server, err := c.Start(ctx, cli.QuotaOff, noStopDelay, fifoRateOff, fillingMemory)
		return &backlogsServers{topics: server, gateway: server}, err
	}

	topics, err := process.StartTopicd(ctx, c.Server, c.DataRoot, cli.QuotaOff, cloudProfile)
	if err != nil {
		return nil, err
	}

	secret := "--peer-secret=" + rand.Text()
	gateway, err := topics.StartGateway(ctx, secret, fifoRateOff, fillingMemory)
	if err != nil {
		return nil, errors.Join(err, topics.Close())
	}
	return &backlogsServers{topics: topics, gateway: gateway, secret: secret}, nil
}

// takeOver starts a second gateway, and kills the first.
func (s *backlogsServers) takeOver(ctx context.Context) error {
	successor, err := s.topics.StartGateway(ctx, s.secret, measuredMemory())
	if err != nil {
		return err
	}

	first := s.gateway
	s.gateway = successor
	err = syscall.Kill(first.PID(), syscall.SIGKILL)
	_ = first.Close() // It reports the kill.
	return err
}

// writeRecords stops the gateway, writes the backlogs through the Topic API, and starts another gateway.
func (s *backlogsServers) writeRecords(ctx context.Context, backlogs *outage.Backlogs) error {
	first := s.gateway
	s.gateway = nil
	if err := first.Close(); err != nil {
		return err
	}

	topics, err := topic.Connect(ctx, topic.Options{Connection: ydb.Options{DSN: s.topics.TopicDSN()}})
	if err != nil {
		return err
	}
	defer topics.Close()
	if err := backlogs.WriteRecords(ctx, topics); err != nil {
		return err
	}

	s.gateway, err = s.topics.StartGateway(ctx, s.secret, measuredMemory())
	return err
}

func (s *backlogsServers) close() error {
	if s.gateway == nil || s.gateway == s.topics {
		return s.topics.Close()
	}
	return errors.Join(s.gateway.Close(), s.topics.Close())
}

func (c *Command) workOnBacklogs(ctx context.Context, s *backlogsServers, backlogs *outage.Backlogs) (run backlogsRun, err error) {
	endpoint := s.gateway.Endpoint()
	before, err := s.bytesRead(ctx)
	if err != nil {
		return run, err
	}

	run.Result = backlogs.Work(ctx, endpoint, backlogsDurations*c.Duration)

	after, err := s.bytesRead(ctx)
	if err != nil {
		return run, err
	}
	run.readBytes = after - before
	_, run.peakBytes = process.Resident(s.gateway.PID())
	run.cpu, _ = process.CPU(s.gateway.PID())

	run.lost, err = backlogs.Lost(ctx, endpoint, s.undelivered)
	return run, err
}

// undelivered returns the lag of all subscriptions.
func (s *backlogsServers) undelivered(ctx context.Context) (int64, error) {
	return counter(ctx, s.gateway, subscriptionLag)
}

// bytesRead scrapes the gateway's metrics, which makes it count its queues, and returns what it has read. A separate topic server has
// no metrics, so there it is all input of the gateway's process, or 0 without /proc.
func (s *backlogsServers) bytesRead(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	bytes, err := s.gateway.Metric(ctx, readBytes)
	if !errors.Is(err, process.ErrNoMetric) {
		return bytes, err
	}

	counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", s.gateway.PID()))
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}

	_, err = fmt.Sscanf(string(counters), "rchar: %d", &bytes)
	return bytes, err
}
