package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"sqsgate/cmd/sqsgate/internal/asynclog"
	"sqsgate/cmd/sqsgate/internal/tuning"
	"sqsgate/config"
)

// stopTimeout bounds a graceful shutdown after the clients have been drained.
const stopTimeout = 10 * time.Second

// duplicateSignal is how long after the first signal another one is ignored: timeout(1), for
// example, signals both the process and its group.
const duplicateSignal = 100 * time.Millisecond

var (
	errSecondSignal = errors.New("second signal received: graceful shutdown aborted")
	errStopTimeout  = errors.New("graceful shutdown timed out")
)

// drainTime returns the maximum time that a process keeps serving its clients after a signal.
func drainTime(cfg config.Config) time.Duration {
	if cfg.StopDelay == nil { // not a gateway
		return 0
	}
	if cfg.ClusterMode() {
		return *cfg.StopDelay + lastPoll
	}
	return *cfg.StopDelay
}

// supervise runs work until it returns or a signal arrives. The first SIGTERM or SIGINT cancels
// work's context. A second signal, or the end of drainTime plus stopTimeout, makes supervise return
// at once, and the caller then exits with work still running. SIGHUP rereads the settings and
// passes them to work. A blocked or closed standard error does not affect the process.
func (p *process) supervise(ctx context.Context, cfg config.Config, reread func(*commandLine) (config.Config, error),
	work func(context.Context, *slog.Logger, <-chan config.Config) error,
) error {
	defer tuning.ReserveHeap(availableMemory(cfg.AvailableMemory))()
	lines := asynclog.New(p.stderr)
	defer lines.Close()
	level := new(slog.LevelVar)
	level.Set(logLevel(cfg.Process))
	log := newLogger(cfg.Process, level, lines)
	logStart(log, cfg)
	for _, name := range p.unknownVariables(cfg.Auth) {
		log.Warn("unknown environment variable is ignored", slog.String("variable", name))
	}
	for _, w := range p.ignoredFiles {
		log.Warn("a file is ignored", slog.String("reason", w.Setting()+" "+w.Text))
	}
	for _, w := range p.definitionWarnings {
		logWarning(log, w)
	}
	logWarnings(log, cfg)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	stops := make(chan os.Signal, 2)
	hangups := make(chan os.Signal, 1)
	pipes := make(chan os.Signal, 1)
	signal.Notify(stops, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(stops)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	// If the reader of the log exits, log writes fail but the process continues.
	signal.Notify(pipes, syscall.SIGPIPE)
	defer signal.Stop(pipes)

	maxWait := drainTime(cfg) + stopTimeout
	done := make(chan error, 1)
	reloads := make(chan config.Config, 1)
	go func() { done <- work(ctx, log, reloads) }()

	for running := true; running; {
		select {
		case err := <-done:
			return err
		case s := <-stops:
			running = false
			log.Info("stopping", slog.String("signal", s.String()), slog.Duration("at_most", maxWait))
		case <-hangups:
			again, err := p.settings(reread)
			if err != nil {
				log.Error("cannot reload the settings", slog.Any("error", err))
				continue
			}
			level.Set(logLevel(again.Process))
			logWarnings(log, again)
			select {
			case <-reloads: // Replace a reload that work has not picked up yet.
			default:
			}
			reloads <- again
		case <-ctx.Done():
			running = false
		}
	}
	cancel()
	return awaitStop(done, stops, maxWait)
}

// awaitStop waits for a graceful stop that has just begun, for at most maxWait.
func awaitStop(done <-chan error, stops <-chan os.Signal, maxWait time.Duration) error {
	timeout := time.NewTimer(maxWait)
	defer timeout.Stop()
	for stopping := time.Now(); ; {
		select {
		case err := <-done:
			return err
		case <-stops:
			if time.Since(stopping) > duplicateSignal {
				return errSecondSignal
			}
		case <-timeout.C:
			return fmt.Errorf("%w after %s", errStopTimeout, maxWait)
		}
	}
}

// logWarnings logs the warnings about the settings.
func logWarnings(log *slog.Logger, cfg config.Config) {
	for _, w := range cfg.Warnings() {
		logWarning(log, w)
	}
}

func logWarning(log *slog.Logger, w config.Warning) {
	log.Warn("configuration warning", slog.String("setting", w.Setting()), slog.String("reason", w.Text))
}

func (p *process) settings(reread func(*commandLine) (config.Config, error)) (config.Config, error) {
	line, err := p.again()
	if err != nil {
		return config.Config{}, err
	}
	return reread(line)
}
