package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"sqsgate/cmd/sqsload/internal/outage"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	// backlogsDurations is for how many times --duration the workers go on once all queues are served.
	backlogsDurations = 3

	// The gateway that sends the backlogs needs memory for their deduplication IDs, which arrive unusually fast.
	fillingMemory = "--available-memory=8GiB"
	fastFIFO      = "--fifo-messages-per-second-per-partition=1000000"
	readBytes     = "sqsgate_topicd_read_bytes"
)

// backlogsRun is what was measured of a workload.
type backlogsRun struct {
	outage.Result
	peakBytes int64
	readBytes int64
}

// backlogsServers is the processes of a workload. With the embedded server, they are the same one.
type backlogsServers struct {
	topics, gateway *process.Server
	secret          string // the flag
}

// measureBacklogs sends the backlogs through one gateway, and measures the one that replaces it.
func (c *benchCommand) measureBacklogs(ctx context.Context, w backlogsWorkload) (run backlogsRun, err error) {
	servers, err := c.startBacklogsServers(ctx, w.deployment)
	if err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, servers.close()) }()

	endpoint, err := sqs.ParseEndpoint(servers.gateway.Endpoint(), false)
	if err != nil {
		return run, err
	}
	backlogs, err := outage.Fill(ctx, endpoint, w.Shape)
	if err != nil {
		return run, err
	}

	if w.deployment == cloudTakeover {
		backlogs.Work(ctx, endpoint, 0) // The gateway is killed with its queues open.
		err = servers.takeOver(ctx)
	} else {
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

func (c *benchCommand) startBacklogsServers(ctx context.Context, d deployment) (*backlogsServers, error) {
	if d == embeddedRestart {
		server, err := c.start(ctx, quotaOff, noStopDelay, fastFIFO, fillingMemory)
		return &backlogsServers{topics: server, gateway: server}, err
	}

	topics, err := process.StartTopicd(ctx, c.Server, c.dataRoot(), quotaOff, cloudProfile)
	if err != nil {
		return nil, err
	}

	secret := "--peer-secret=" + rand.Text()
	gateway, err := topics.StartGateway(ctx, secret, fastFIFO, fillingMemory)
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

func (s *backlogsServers) close() error {
	if s.gateway == s.topics {
		return s.gateway.Close()
	}
	return errors.Join(s.gateway.Close(), s.topics.Close())
}

func (c *benchCommand) workOnBacklogs(ctx context.Context, s *backlogsServers, backlogs *outage.Backlogs) (run backlogsRun, err error) {
	endpoint, err := sqs.ParseEndpoint(s.gateway.Endpoint(), false)
	if err != nil {
		return run, err
	}
	before, err := s.bytesRead(ctx)
	if err != nil {
		return run, err
	}

	run.Result = backlogs.Work(ctx, endpoint, backlogsDurations*c.Duration)

	after, err := s.bytesRead(ctx)
	run.readBytes = after - before
	_, run.peakBytes = process.Resident(s.gateway.PID())
	return run, err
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
