package admin

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/textfile"
)

const (
	// version is the supported API version.
	version        = 1
	connectTimeout = 5 * time.Second
	maxResponse    = 16 << 20 // bytes
	maxShown       = 200      // bytes of a response quoted in an error
)

// Options describe how to reach the admin port.
type Options struct {
	URL         string      // http[s]://host:port
	AllowRemote bool        // false: it must be a loopback address
	Token       string      // the admin token; "" = none
	TokenFile   string      // file with the admin token, which replaces Token
	TLS         *tls.Config // for https; nil = the defaults
}

// Connection is a client of one gateway's admin API.
type Connection struct {
	base   string
	token  string
	client *http.Client
}

// Connect lists the queues once, so that a wrong address fails before the load starts. It takes at
// most 5 s.
func Connect(ctx context.Context, o Options) (*Connection, error) {
	endpoint, err := sqs.ParseEndpoint(o.URL, o.AllowRemote)
	if err != nil {
		return nil, fmt.Errorf("--admin: %w", err)
	}
	endpoint = endpoint.WithTLS(o.TLS)
	c := &Connection{base: endpoint.String(), token: strings.TrimSpace(o.Token), client: &http.Client{
		Transport: &http.Transport{
			DialContext:     func(ctx context.Context, _, _ string) (net.Conn, error) { return endpoint.Dial(ctx) },
			DialTLSContext:  func(ctx context.Context, _, _ string) (net.Conn, error) { return endpoint.Dial(ctx) },
			MaxConnsPerHost: 1,
		},
		// The token must not be sent to any other address.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if o.TokenFile != "" {
		raw, err := textfile.Read(o.TokenFile, textfile.MaxSecretBytes)
		if err != nil {
			return nil, fmt.Errorf("--admin-token-file: %w", err)
		}
		c.token = strings.TrimSpace(string(raw))
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	var list struct {
		Version int `json:"version"`
	}
	if err := c.get(ctx, "/api/queues?limit=1", &list); err != nil {
		c.Close()
		return nil, err
	}
	if list.Version != version {
		c.Close()
		return nil, c.strange(list.Version)
	}
	return c, nil
}

// Close closes the connection.
func (c *Connection) Close() { c.client.CloseIdleConnections() }

// Source returns the partitions of a queue.
func (c *Connection) Source(queue string) series.Source { return &source{c, queue} }

type source struct {
	c     *Connection
	queue string
}

// Partitions queries the gateway once. An error is one line with the address and the cause.
func (s *source) Partitions(ctx context.Context) ([]series.Partition, error) {
	var q struct {
		Version    int      `json:"version"`
		Errors     []string `json:"troubles"`
		Partitions []struct {
			ID       int64 `json:"id"`
			KeyRange struct {
				From string `json:"from"`
				To   string `json:"to"`
			} `json:"key_range"`
			Parents   []int64 `json:"parents"`
			Active    bool    `json:"active"`
			End       *int64  `json:"end_offset"`
			Committed int64   `json:"committed_offset"`
		} `json:"partitions"`
	}
	if err := s.c.get(ctx, "/api/queues/"+url.PathEscape(s.queue), &q); err != nil {
		return nil, err
	}
	if q.Version != version {
		return nil, s.c.strange(q.Version)
	}
	if len(q.Partitions) == 0 {
		return nil, s.c.failed("no partitions reported for %s: %s", s.queue, strings.Join(q.Errors, "; "))
	}
	out := make([]series.Partition, 0, len(q.Partitions))
	for _, p := range q.Partitions {
		if p.End == nil {
			return nil, s.c.failed("partition %d of %s has no end_offset", p.ID, s.queue)
		}
		out = append(out, series.Partition{
			ID:        p.ID,
			From:      p.KeyRange.From,
			To:        p.KeyRange.To,
			Parents:   p.Parents,
			Active:    p.Active,
			End:       *p.End,
			Committed: p.Committed,
		})
	}
	return out, nil
}

// get reads the JSON at a path.
func (c *Connection) get(ctx context.Context, path string, into any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+path, nil)
	if err != nil {
		return c.failed("%v", err)
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := c.client.Do(r)
	switch {
	case errors.Is(err, sqs.ErrRemote):
		return fmt.Errorf("admin API at %s: %w", c.base, sqs.ErrRemote)
	case err != nil:
		return c.failed("%s", reason(err))
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxResponse+1))
	_ = res.Body.Close() // The body has been read or abandoned.
	switch kind, _, _ := mime.ParseMediaType(res.Header.Get("Content-Type")); {
	case err != nil:
		return c.failed("%s", reason(err))
	case len(body) > maxResponse:
		return c.failed("the response is larger than %d MiB", maxResponse>>20)
	case res.StatusCode == http.StatusUnauthorized:
		return c.failed("the token is missing or invalid; set --admin-token-file or SQSGATE_ADMIN_TOKEN")
	case kind != "application/json":
		return c.failed("status %d with %q instead of JSON; is it the admin port of a gateway?", res.StatusCode, kind)
	case res.StatusCode != http.StatusOK:
		var failure struct {
			Error string `json:"error"`
		}
		_ = json.Unmarshal(body, &failure) // On failure, the error shows only the status.
		return c.failed("status %d: %s", res.StatusCode, brief(failure.Error))
	}
	if err := json.Unmarshal(body, into); err != nil {
		return c.failed("the response is not valid admin API JSON: %s", brief(err.Error()))
	}
	return nil
}

func (c *Connection) failed(format string, args ...any) error {
	return fmt.Errorf("admin API at %s: %s", c.base, fmt.Sprintf(format, args...))
}

func (c *Connection) strange(got int) error {
	return c.failed("API version is %d, want %d; is it the admin port of a gateway?", got, version)
}

// reason formats a connection error without the address, which the caller adds.
func reason(err error) string {
	network, isNetwork := errors.AsType[net.Error](err)
	networkTimeout := isNetwork && network.Timeout()
	if networkTimeout || errors.Is(err, context.DeadlineExceeded) {
		return "request timed out"
	}
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	return brief(err.Error())
}

// brief shortens untrusted text to fit on one line.
func brief(s string) string {
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > maxShown {
		return strings.ToValidUTF8(s[:maxShown], "") + "..."
	}
	return s
}
