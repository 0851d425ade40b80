package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"sqsgate/cmd/sqsgate/internal/client"
	"sqsgate/topicd"
)

const (
	progressInterval = 2 * time.Second
	// backupSilence is how long the server may send nothing before a backup fails.
	backupSilence = 2 * time.Minute
)

// backupCommand copies the embedded store of a running server.
type backupCommand struct {
	client.AdminPort
	Dir string `arg:"" form:"path" help:"Directory for the backup, which must be empty or missing."`
}

// Run downloads and verifies the backup.
func (c *backupCommand) Run(ctx context.Context, p *process) error {
	download, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(backupSilence, func() { cancel(fmt.Errorf("no data has arrived for %v", backupSilence)) })
	defer silence.Stop()
	found, err := topicd.ReceiveBackup(ctx, c.Dir, func() (io.Reader, error) {
		res, err := c.Open(download, http.MethodPost, "/api/backup") //nolint:bodyclose // cancel closes the connection
		if err != nil {
			return nil, err
		}
		if res.Header.Get("Content-Type") != "application/x-tar" {
			return nil, fmt.Errorf("the response from %s is not a backup", c.URL())
		}
		return &progress{r: res.Body, out: p.stderr, total: res.ContentLength, silence: silence}, nil
	})
	if err != nil {
		return err
	}
	return printStore(p.stdout, c.Dir, found)
}

// progress reports how much of a backup has been read.
type progress struct {
	r           io.Reader
	out         io.Writer
	read, total int64
	printed     time.Time
	silence     *time.Timer // restarted by each read
}

func (p *progress) Read(b []byte) (int, error) {
	n, err := p.r.Read(b)
	p.silence.Reset(backupSilence)
	p.read += int64(n)
	if n > 0 && p.read == p.total {
		_, _ = fmt.Fprintf(p.out, "copied %.1f MiB; verifying\n", float64(p.read)/(1<<20))
	} else if time.Since(p.printed) >= progressInterval {
		p.printed = time.Now()
		_, _ = fmt.Fprintf(p.out, "copied %.1f of %.1f MiB\n", float64(p.read)/(1<<20), float64(p.total)/(1<<20))
	}
	return n, err
}
