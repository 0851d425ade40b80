package auth

import (
	"cmp"
	"log/slog"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/audit"
)

// The values of Options.Policies.
const (
	ModeOff     = "off"
	ModeAudit   = "audit"
	ModeDeny    = "deny"
	ModeEnforce = "enforce"
)

// Options configures a Guard or Policies. Fields without a comment are described in gateway.Options, and have the same
// defaults. The caller validates them.
type Options struct {
	// Catalog holds the policies. A Guard requires it. Without it, Policies can check only what it is given.
	Catalog *catalog.Catalog
	// HasKeys means that the server starts with authentication, so that a Deny that is not enforced deserves a warning.
	HasKeys bool

	Policies      string
	ConditionKeys []string

	Database, QueueRoot, DefaultConsumer string
	Region, Account                      string
	StrictARNs                           bool

	Forwarders         []netip.Prefix
	ImplicitForwarders bool

	Audit      *audit.Log
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	Now        func() time.Time
}

func (o Options) withDefaults() Options {
	o.Policies = cmp.Or(o.Policies, ModeOff)
	o.Database = cmp.Or(o.Database, "/local")
	o.DefaultConsumer = cmp.Or(o.DefaultConsumer, api.DefaultConsumer)
	o.Region = cmp.Or(o.Region, api.DefaultRegion)
	o.Account = cmp.Or(o.Account, api.DefaultAccount)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	return o
}

// enforcesPolicies reports whether policies can change the outcome of a request.
func (o *Options) enforcesPolicies() bool { return o.Policies != ModeOff }

func (o Options) inMode(mode string) Options {
	o.Policies = mode
	return o
}

func (o Options) names() broker.Names {
	return broker.Names{Database: o.Database, QueueRoot: o.QueueRoot, DefaultConsumer: o.DefaultConsumer, Region: o.Region, Account: o.Account}
}
