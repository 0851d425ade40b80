package console

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/admin"
)

const checkTimeout = time.Second

type check struct {
	Name      string
	LastError string // "" if it passed
}

// Meaning returns what the check requires.
func (c check) Meaning() string {
	return map[string]string{
		"catalog":    "The list of queues is up to date.",
		"connection": "The topic server is reachable.",
		"database":   "The database is not known to block writes.",
		"edge":       "The SQS port is below its limits, and the process is not stopping.",
		"gateways":   "This gateway is a member of the gateway cluster.",
		"store":      "The embedded store has not failed, and does not reject receives and deletes for lack of disk space.",
	}[c.Name]
}

func (c *Console) runChecks(ctx context.Context) (checks []check) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(c.opts.Checks)) {
		result := check{Name: name}
		if err := c.opts.Checks[name](ctx); err != nil {
			result.LastError = err.Error()
		}
		checks = append(checks, result)
	}
	return checks
}

// Failing returns the first readiness check that fails, or nil.
func (p *page) Failing() *check {
	if i := slices.IndexFunc(p.Checks, func(c check) bool { return c.LastError != "" }); i >= 0 {
		return &p.Checks[i]
	}
	return nil
}

type health struct {
	Version  string
	Unserved []string
	Pager    pager
	Gateways *admin.GatewayList
	Readers  readersOverview
}

func (c *Console) healthView(ctx context.Context, r *http.Request, p *page) (err error) {
	p.template = "health"
	p.Title = "Health"
	p.Section = "health"
	h := health{Version: c.opts.Version, Readers: c.watchReaders(slices.Collect(c.opts.Gateway.All))}
	if c.opts.Unserved != nil {
		if err := c.opts.Unserved(); err != nil {
			h.Unserved, h.Pager = paginate(r, strings.Split(err.Error(), "\n"))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, catalogWait)
	defer cancel()
	if h.Gateways, err = c.opts.Gateway.Gateways(ctx); err != nil { // Show the page anyway: the readiness checks matter most during a failure.
		h.Gateways = &admin.GatewayList{ClusterMode: true, LastError: err.Error()}
	}
	p.Data = h
	return nil
}
