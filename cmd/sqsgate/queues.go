package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/human"
)

// adminPort holds the flags of the commands that call the admin API.
type adminPort struct {
	Admin     string `name:"admin" default:"http://127.0.0.1:9325" placeholder:"URL" help:"URL of the gateway's admin port."`
	TokenFile string `name:"token-file" placeholder:"FILE" help:"File that contains the admin token."`
	adminTLS
}

// queuesCommand prints the queues from a gateway's admin API as a table.
type queuesCommand struct {
	adminPort
	Name string `arg:"" optional:"" help:"Queue whose partitions to list. Default: list all queues."`
}

const (
	adminTimeout     = 15 * time.Second
	maxAdminResponse = 32 << 20 // bytes
)

// adminResponse holds the fields of the admin API's responses that the commands print.
type adminResponse struct {
	Queues []struct {
		Name, Topic, Home, Trouble string
		Open                       bool
		Depth                      *admin.QueueDepth
	}
	NextPageToken string `json:"next_page_token"`
	Several       bool
	Trouble       string
	Gateways      []struct {
		Name, Address, Trouble string
		Self                   bool
		Queues                 int
	}
	Troubles []string
	Counts   struct {
		Waiting, Delayed int64
		InFlight         int64 `json:"in_flight"`
		Complete         bool
	}
	OldestAge  *float64 `json:"oldest_message_age_seconds"`
	State      string
	Partitions []struct {
		ID        int64
		Parents   []int64
		Active    bool
		End       int64 `json:"end_offset"`
		Committed int64 `json:"committed_offset"`
		Waiting   *int64
		InFlight  *int64 `json:"in_flight"`
		Delayed   *int64
		Owner     string
		Trouble   string
		Write     struct {
			Bytes     float64 `json:"bytes_per_second"`
			Throttled int64   `json:"throttled_sends"`
		}
	}
}

// Run prints one queue, or the list of all.
func (c *queuesCommand) Run(ctx context.Context, p *process) error {
	out := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	if c.Name != "" {
		q, err := c.get(ctx, "/api/queues/"+url.PathEscape(c.Name))
		if err != nil {
			return err
		}
		printQueue(out, c.Name, q)
		return out.Flush()
	}
	_, _ = fmt.Fprintln(out, "QUEUE\tTOPIC\tHOME\tOPEN\tWAITING\tIN FLIGHT\tDELAYED\tOLDEST\tTROUBLE")
	for token := ""; ; {
		page, err := c.get(ctx, "/api/queues?depth=true&limit=100&page_token="+url.QueryEscape(token))
		if err != nil {
			return err
		}
		for _, q := range page.Queues {
			_, _ = fmt.Fprintf(out, "%s\t%s\t%s\t%t\t%s\t%s\n", q.Name, q.Topic, orDash(q.Home), q.Open, depthColumns(q.Depth), quoted(q.Trouble))
		}
		if token = page.NextPageToken; token == "" {
			return out.Flush()
		}
	}
}

// depthColumns formats four columns, with dashes for a queue that could not be counted.
func depthColumns(d *admin.QueueDepth) string {
	if d == nil {
		return "-\t-\t-\t-"
	}
	return fmt.Sprintf("%d\t%d\t%d\t%s", d.Waiting, d.InFlight, d.Delayed, formatAge(d.OldestAgeSeconds))
}

func formatAge(seconds float64) string { return (time.Duration(seconds) * time.Second).String() }

func printQueue(out io.Writer, name string, q *adminResponse) {
	_, _ = fmt.Fprintf(out, "%s is %s: %d visible, %d in flight, %d delayed; all partitions counted: %t\n",
		name, q.State, q.Counts.Waiting, q.Counts.InFlight, q.Counts.Delayed, q.Counts.Complete)
	if q.OldestAge != nil && *q.OldestAge > 0 {
		_, _ = fmt.Fprintf(out, "age of the oldest message: %s\n", formatAge(*q.OldestAge))
	}
	for _, problem := range q.Troubles {
		_, _ = fmt.Fprintf(out, "error: %q\n", problem)
	}
	_, _ = fmt.Fprintln(out, "\nPARTITION\tPARENTS\tSTATE\tCOMMITTED\tEND\tWAITING\tIN FLIGHT\tDELAYED\tBYTES/S\tTHROTTLED\tOWNER\tTROUBLE")
	for _, p := range q.Partitions {
		state := "closed"
		if p.Active {
			state = "active"
		}
		parents := strings.Trim(strings.ReplaceAll(fmt.Sprint(p.Parents), " ", ","), "[]")
		_, _ = fmt.Fprintf(out, "%d\t%s\t%s\t%d\t%d\t%s\t%s\t%s\t%.0f\t%d\t%s\t%s\n", p.ID, parents, state, p.Committed, p.End,
			countOrDash(p.Waiting), countOrDash(p.InFlight), countOrDash(p.Delayed), p.Write.Bytes, p.Write.Throttled, p.Owner, quoted(p.Trouble))
	}
}

// quoted escapes the control characters in text from the server, so that it is safe for a terminal.
func quoted(s string) string { return strings.Trim(strconv.Quote(s), `"`) }

// orDash returns the escaped text, or a dash if it is empty.
func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return quoted(s)
}

// countOrDash formats a number, or returns a dash if it is unknown.
func countOrDash(n *int64) string {
	if n == nil {
		return "-"
	}
	return strconv.FormatInt(*n, 10)
}

// get fetches a path of the admin API that describes queues or gateways.
func (c *adminPort) get(ctx context.Context, path string) (*adminResponse, error) {
	out := new(adminResponse)
	return out, c.fetch(ctx, path, out)
}

// fetch decodes the response to a path of the admin API.
func (c *adminPort) fetch(ctx context.Context, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(c.Admin, "/")+path, nil)
	if err != nil {
		return fmt.Errorf("--admin: %w", err)
	}
	if c.TokenFile != "" {
		raw, err := os.ReadFile(c.TokenFile)
		if err != nil {
			return fmt.Errorf("--token-file: %w", err)
		}
		r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(raw)))
	}
	res, err := c.do(r)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxAdminResponse))
	_ = res.Body.Close() // The body has been read.
	if err != nil {
		return fmt.Errorf("reading the response from %s: %w", c.Admin, err)
	}
	var head admin.Failure // Every JSON response has its version.
	if err := json.Unmarshal(body, &head); err != nil && strings.HasPrefix(res.Header.Get("Content-Type"), "text/plain") {
		head.Error = fmt.Sprintf("%.300s", bytes.TrimSpace(body))
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s returned %s: %s", c.Admin, human.Line(res.Status), human.Line(head.Error))
	}
	if head.Version != admin.APIVersion || json.Unmarshal(body, into) != nil {
		return fmt.Errorf("the response from %s is not version 1 of the admin API", c.Admin)
	}
	return nil
}
