package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"sqsgate/cmd/sqsgate/internal/client"
	"sqsgate/config"
	"sqsgate/internal/human"
)

// healthCommand probes the server that serve starts with the same settings. It is the health
// check of the container image, which has no shell and no HTTP client.
type healthCommand struct {
	config.Config
}

// healthTimeout is shorter than the timeout of the Dockerfile's HEALTHCHECK.
const healthTimeout = 4 * time.Second

// maxHintBytes limits how much of a response is printed.
const maxHintBytes = 300

// Run fails unless the server is ready.
func (c *healthCommand) Run(ctx context.Context, p *process) error {
	target, err := healthURL(c.Config)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return err
	}
	prober := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, // The certificate does not name the local address, and no secret is sent.
	}}
	response, err := prober.Do(request)
	if err != nil {
		return fmt.Errorf("not healthy: %w", err)
	}
	defer func() { _ = response.Body.Close() }() // It was only read.

	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("not healthy: %s returned status %d; %s", target, response.StatusCode, unhealthyHint(response))
	}
	_, err = fmt.Fprintln(p.stdout, "healthy")
	return err
}

// unhealthyHint returns the server's reason for rejecting the probe itself, for example because the port requires TLS.
// For any other failure, it says where to find the cause.
func unhealthyHint(response *http.Response) string {
	isText := strings.HasPrefix(response.Header.Get("Content-Type"), "text/plain")
	if response.StatusCode != http.StatusBadRequest || !isText {
		return "/readyz on the admin port and the log have the cause"
	}

	text, _ := io.ReadAll(io.LimitReader(response.Body, maxHintBytes)) // The status is reported even without the text.
	return human.Line(strings.TrimSpace(string(text)))
}

// healthURL prefers the SQS port, whose check also waits for the declared queues. If that port
// requires a client certificate, it uses the admin port, whose probes never do.
func healthURL(cfg config.Config) (string, error) {
	if cfg.SQSTLS.ClientCA != "" {
		return probeURL("admin-listen", cfg.AdminListen, cfg.AdminTLS.Cert, "/readyz")
	}
	return probeURL("listen", cfg.Listen, cfg.SQSTLS.Cert, "/health")
}

// probeURL returns the URL of a path on the port that a flag configures.
func probeURL(flag, address, cert, path string) (string, error) {
	base, err := client.LocalURL(address, cert != "")
	if err != nil {
		return "", &config.Error{Key: flag, Value: address, Err: err}
	}
	return base + path, nil
}
