package admin

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"time"
)

// backupStall is how long a client may leave a backup unread. A backup keeps disk space in use.
const backupStall = time.Minute

// Checkpoint is a consistent copy of the embedded server's store.
type Checkpoint interface {
	// Size returns the number of bytes that Archive writes.
	Size() int64
	// Archive writes the data directory as a tar archive.
	Archive(io.Writer) error
	Close() error
}

// backup serves POST /api/backup. The response declares its length, so that a client notices if it is cut short.
func (a *queueAPI) backup(w http.ResponseWriter, r *http.Request) {
	if err := a.opts.requireTokenBeyondLoopback(r); err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	if a.opts.Checkpoint == nil {
		const advice = "this gateway stores its queues in YDB, whose backups hold no messages; " +
			"save the definitions with `sqsgate export URL`, and see docs/operations.md. " +
			"If the database is `sqsgate topicd`, stop that server and copy its data directory, which includes the messages"
		http.Error(w, advice, http.StatusNotImplemented)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), backupStall)
	defer cancel()
	c, err := a.opts.Checkpoint(ctx)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/x-tar")
	w.Header().Set("Content-Length", strconv.FormatInt(c.Size(), 10))
	if err := errors.Join(c.Archive(stallWriter{w}), c.Close()); err != nil {
		a.log.Warn("backup failed", slog.Any("error", err))
		return
	}
	a.log.Info("backup sent", slog.Int64("bytes", c.Size()))
}

// stallWriter replaces the server's deadline for the whole response with a deadline for each write.
type stallWriter struct{ w http.ResponseWriter }

func (s stallWriter) Write(p []byte) (int, error) {
	_ = http.NewResponseController(s.w).SetWriteDeadline(time.Now().Add(backupStall)) // if unsupported, there is no deadline
	return s.w.Write(p)
}
