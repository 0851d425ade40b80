package main

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/internal/audit"
	"sqsgate/internal/repeats"
)

// watchInterval is the time between two checks of a file. Polling works on every file system and
// through swapped symbolic links, where change notifications do not.
const watchInterval = time.Second

// watcher checks the files that a running process depends on, each on its own goroutine so that a
// stalled file does not delay the others.
type watcher struct {
	log     *slog.Logger
	audit   *audit.Log
	metrics promauto.Factory
	failing *prometheus.GaugeVec
	stop    chan struct{}
	running sync.WaitGroup
}

func newWatcher(log *slog.Logger, auditLog *audit.Log, reg prometheus.Registerer) *watcher {
	metrics := promauto.With(reg)
	return &watcher{log: log, audit: auditLog, metrics: metrics, stop: make(chan struct{}), failing: metrics.NewGaugeVec(prometheus.GaugeOpts{
		Name: "sqsgate_file_failing", Help: "1 while a certificate or the keys file cannot be reloaded, or the audit log cannot be written.",
	}, []string{"file"})}
}

// watch calls check until close. It logs an error once two checks in a row have failed, so that a
// pair of files that is replaced one at a time raises no alarm. The error is also audited as a
// failure of action, unless that is empty.
func (w *watcher) watch(file, action, consequence string, check func() error) {
	failing := w.failing.WithLabelValues(file)
	w.running.Go(func() {
		tick := time.NewTicker(watchInterval)
		defer tick.Stop()
		var line repeats.Line
		for failedBefore := false; ; {
			select {
			case <-w.stop:
				return
			case <-tick.C:
			}
			err := check()
			switch {
			case err == nil:
				failing.Set(0)
				if line.Reset() {
					w.log.Info("file is usable again", slog.String("file", file))
				}
			case failedBefore && line.ShouldLog(err):
				failing.Set(1)
				w.log.Error("file cannot be used", slog.String("file", file), slog.Any("error", err), slog.String("consequence", consequence))
				if action != "" {
					w.audit.Record(audit.Event{Action: action, Outcome: audit.Failure, Resource: file, Reason: err.Error()})
				}
			}
			failedBefore = err != nil
		}
	})
}

// watchCertificates reloads the certificate of each port that has TLS.
func (w *watcher) watchCertificates(all certificates) {
	for _, c := range []certificate{all.sqs, all.admin, all.topic, all.peer} {
		if c.Store == nil {
			continue
		}
		w.metrics.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "sqsgate_tls_certificate_expiry_timestamp_seconds", Help: "Time at which the certificate in use expires, by port.",
			ConstLabels: prometheus.Labels{"port": c.port},
		}, func() float64 { return float64(c.Leaf().NotAfter.Unix()) })
		announce := func() (serial string) {
			leaf := c.Leaf()
			serial = leaf.SerialNumber.Text(16)
			w.log.Info("TLS certificate loaded", slog.String("port", c.port), slog.String("serial", serial), slog.Time("expires", leaf.NotAfter))
			return serial
		}
		announce()
		file := c.prefix + "cert"
		w.watch(file, "ReloadCertificate", "the previous certificate stays in use", func() error {
			changed, err := c.Reload()
			if changed {
				w.audit.Record(audit.Event{Action: "ReloadCertificate", Outcome: audit.Success, Resource: file, Detail: "serial " + announce()})
			}
			return c.settingError(err)
		})
	}
}

// close ends the checks. It does not wait long for one that is blocked in the file system.
func (w *watcher) close() {
	close(w.stop)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	go func() {
		w.running.Wait()
		cancel()
	}()
	<-ctx.Done()
}
