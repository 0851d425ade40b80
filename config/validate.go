package config

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/api"
)

// Error describes an invalid setting. It makes the process exit with status 2.
type Error struct {
	Key   string // flag name without leading dashes, or the YAML path of a file-only setting; empty if no setting is at fault
	Value string // empty for secrets and unset values
	Err   error
}

func (e *Error) Error() string {
	if e.Key == "" {
		return e.Err.Error()
	}

	name := shownName(e.Key)
	if e.Value == "" {
		return fmt.Sprintf("%s: %v", name, e.Err)
	}

	shown := e.Value
	if e.Key == keysPath {
		shown = shownKeyID(e.Value)
	}
	return fmt.Sprintf("%s %q: %v", name, shown, e.Err)
}

// shownName returns the flag of a setting, or the YAML path of a file-only setting.
func shownName(key string) string {
	if strings.Contains(key, ".") || key == queuesPath || key == topicsPath {
		return key
	}
	return "--" + key
}

func (e *Error) Unwrap() error { return e.Err }

func invalid(key, value, format string, args ...any) error {
	return &Error{Key: key, Value: value, Err: fmt.Errorf(format, args...)}
}

// Defaults that depend on other settings.
const (
	defaultDatabase          = "/local"
	defaultClusterRetention  = 24 * time.Hour
	defaultEmbeddedRetention = time.Hour
	defaultClusterConsumer   = "sqsgate"
	defaultStopDelay         = time.Second
	defaultPeerStopDelay     = 7 * time.Second
)

// Resolved returns the configuration of `serve` with all defaults applied and all secrets read
// from their files and variables. The error is an *Error.
func (c Config) Resolved() (_ Config, err error) {
	c.Gateway = c.withClusterDefaults()
	if err := cmp.Or(c.Gateway.validate(), c.Testing.validate(c.Embedded())); err != nil {
		return c, err
	}
	if c.Embedded() {
		c.Database = cmp.Or(c.Database, defaultDatabase)
		c.TopicRetention = cmp.Or(c.TopicRetention, defaultEmbeddedRetention)
		c.Consumer = cmp.Or(c.Consumer, api.DefaultConsumer)
	} else {
		database, err := clusterDatabase(c.YDB)
		if err != nil {
			return c, &Error{Key: "ydb", Value: withoutPassword(c.YDB), Err: err}
		}
		if c.Database != "" && c.Database != database {
			return c, invalid("database", c.Database, "differs from the database in --ydb, %s", database)
		}
		c.Database = database
		if err := c.rejectEmbeddedSecurity(); err != nil {
			return c, err
		}
		c.Consumer = cmp.Or(c.Consumer, defaultClusterConsumer)
		c.TopicRetention = cmp.Or(c.TopicRetention, defaultClusterRetention)
	}
	if c.YDBPasswordFile != "" {
		// Unlike other secrets, this one may be empty.
		if c.YDBPassword, err = readOptionalSecret("ydb-password-file", c.YDBPasswordFile); err != nil {
			return c, err
		}
	}
	if c.AdminToken, err = AdminToken(c.AdminToken, c.AdminTokenFile); err != nil {
		return c, err
	}
	if err := c.validateAdminToken(); err != nil {
		return c, err
	}
	if c.Peer, err = c.Peer.resolved(c.Embedded(), c.RequiresCredentials()); err != nil {
		return c, err
	}
	if c.Auth, err = c.Auth.resolved(); err != nil {
		return c, err
	}
	if err := c.SNSTopics.validate(); err != nil {
		return c, err
	}
	if c.StopDelay == nil && c.ClusterMode() {
		c.StopDelay = new(defaultPeerStopDelay)
	} else if c.StopDelay == nil {
		c.StopDelay = new(defaultStopDelay)
	}
	return c, cmp.Or(c.Topicd.validate(), c.rejectPlaceholders())
}

// ResolvedTopicd fills in the defaults and validates the settings of `topicd`, which uses only Process and Topicd.
func (c Config) ResolvedTopicd() (Config, error) {
	c.Database = cmp.Or(c.Database, defaultDatabase)
	c.Topics.WriteQuota = cmp.Or(c.Topics.WriteQuota, writeQuotaEnforce)
	return c, cmp.Or(c.Topicd.validate(), c.rejectPlaceholders())
}

func (t Topicd) validate() error {
	if err := listenAddress("topic-listen", t.TopicListen); err != nil {
		return err
	}
	if t.TopicAdvertise != "" && !dialable(t.TopicAdvertise) {
		return invalid("topic-advertise", t.TopicAdvertise, "want host:port")
	}
	if t.DataDir == "" {
		return invalid("data-dir", "", "must not be empty")
	}
	if under, ok := strings.CutPrefix(t.Database, "/"); !ok || !relativePath(under) {
		return invalid("database", t.Database, "want an absolute path of letters, digits and ._- such as /local")
	}
	if t.TLSCert == "" && t.TLSKey != "" {
		return invalid("tls-key", t.TLSKey, "needs --tls-cert")
	}
	if t.TLSKey == "" && t.TLSCert != "" {
		return invalid("tls-cert", t.TLSCert, "needs --tls-key")
	}
	return t.Topics.validate()
}

func (t Topics) validate() error {
	switch t.WriteQuota {
	case "", writeQuotaOff, writeQuotaEnforce:
	default:
		return invalid("topicd-write-quota", t.WriteQuota, "want off or enforce")
	}
	switch t.Profile {
	case "", "strict", "cloud", "serverless", "24.4", "25.1", "25.3", "26.1", "main":
	default:
		return invalid("topicd-profile", t.Profile, "want strict, cloud, serverless, 24.4, 25.1, 25.3, 26.1 or main")
	}
	if t.Latency < 0 || t.Latency > 250*time.Millisecond {
		return invalid("topicd-latency", t.Latency.String(), "want 0 to 250ms")
	}
	if err := t.Limits.validate(); err != nil {
		return err
	}
	if t.StateRoot != "" && !relativePath(t.StateRoot) {
		return invalid("topicd-state-root", t.StateRoot, "want a relative path of letters, digits and ._-")
	}
	if t.User == "" && t.Password != "" {
		return invalid("topicd-password", "", "needs --topicd-user")
	}
	if t.User != "" && t.Password == "" {
		return invalid("topicd-user", t.User, "needs --topicd-password")
	}
	if t.User != "" && t.Anonymous {
		return invalid("topicd-anonymous", "", "cannot be combined with --topicd-user")
	}
	return nil
}

func (g Gateway) validate() error {
	if err := cmp.Or(listenAddress("listen", g.Listen), listenAddress("admin-listen", g.AdminListen)); err != nil {
		return err
	}
	if g.AdminToken != "" && g.AdminTokenFile != "" {
		return invalid("admin-token", "", "cannot be combined with --admin-token-file")
	}
	if g.PublicURL != "" {
		u, err := url.Parse(g.PublicURL)
		valid := err == nil && isHTTP(u) && u.Host != ""
		if !valid || !isPlain(u) {
			return invalid("public-url", g.PublicURL, "want http[s]://host[:port][/path]")
		}
	}
	if _, err := g.TrustedProxies.Prefixes(); err != nil {
		return &Error{Key: "trusted-proxies", Err: err}
	}
	for _, origin := range g.CORS.Origins {
		if !matches(`^(\*|[a-z][a-z0-9+.-]*://[^A-Z/?#@\s]+)$`, origin) {
			return invalid("cors-origins", origin, "want an origin such as https://app.example.com or http://localhost:3000, in lowercase, or *")
		}
	}
	if !matches(`^[a-z0-9-]{1,64}$`, g.Region) {
		return invalid("region", g.Region, "want the name of a region such as us-east-1")
	}
	if !matches(`^[0-9]{12}$`, g.Account) {
		return invalid("account", g.Account, "want 12 digits")
	}
	if g.QueueRoot != "" && !relativePath(g.QueueRoot) {
		return invalid("queue-root", g.QueueRoot, "want a relative path of letters, digits and ._-")
	}
	if !relativePath(g.StateRoot) {
		return invalid("state-root", g.StateRoot, "want a relative path of letters, digits and ._-")
	}
	if g.StateRoot == g.QueueRoot {
		return invalid("state-root", g.StateRoot, "is the same as --queue-root")
	}
	if root := strings.Trim(g.QueueRoot, "/") + "/"; strings.HasPrefix(root, strings.Trim(g.StateRoot, "/")+"/") {
		return invalid("queue-root", g.QueueRoot, "is inside --state-root %s, which cannot contain queues", g.StateRoot)
	}
	if _, port, err := net.SplitHostPort(g.Listen); err == nil && port != "0" && g.Listen == g.AdminListen {
		return invalid("admin-listen", g.AdminListen, "is the same as --listen")
	}
	if g.Consumer != "" && !matches(`^[A-Za-z0-9._-]{1,128}$`, g.Consumer) {
		return invalid("consumer", g.Consumer, "want letters, digits and ._-")
	}
	for _, check := range []func() error{g.credentials, g.validateRanges, g.Limits.validate, g.Metrics.validate, g.OTLP.validate, g.codecNames, g.Auth.validate, g.validateTLS} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (g Gateway) validateRanges() error {
	for _, d := range []struct {
		key        string
		value, min time.Duration
	}{
		{"topic-retention", g.TopicRetention, 0},
		{"request-timeout", g.RequestTimeout, 100 * time.Millisecond},
		{"refresh-interval", g.RefreshInterval, 100 * time.Millisecond},
		{"fifo-throttle-wait", g.FIFO.ThrottleWait, 0},
	} {
		if d.value < d.min {
			return invalid(d.key, d.value.String(), "want at least %s", d.min)
		}
	}
	if g.RequestTimeout > time.Hour {
		return invalid("request-timeout", g.RequestTimeout.String(), "want at most 1h")
	}
	// A queue must not be closed while a request for it is in flight.
	if d := g.QueueIdle; d != 0 && d < max(time.Minute, 2*g.RequestTimeout) {
		return invalid("queue-idle", d.String(), "want 0s, or at least 1m and twice request-timeout")
	}
	if d := g.StopDelay; d != nil && (*d < 0 || *d > 10*time.Minute) {
		return invalid("stop-delay", d.String(), "want 0s to 10m")
	}
	if g.TopicRetention%time.Second != 0 {
		return invalid("topic-retention", g.TopicRetention.String(), "want whole seconds")
	}
	if n := g.FIFO.MessagesPerSecondPerPartition; n < 1 {
		return invalid("fifo-messages-per-second-per-partition", strconv.Itoa(n), "want at least 1")
	}
	// The minimum fits any message of SendMessage, even if every character is escaped.
	if n := g.Receive.MaxResponseBytes; n < 8<<20 || n > 64<<20 {
		return invalid("receive-max-response-bytes", n.String(), "want 8MiB to 64MiB")
	}
	if o := g.Receive.Oversize; o != OversizeDeadLetter && o != OversizeSkip {
		return invalid("receive-oversize", o, "want dead_letter or skip")
	}
	if g.BodyCacheBytes != 0 && g.BodyCacheBytes < 1<<20 {
		return invalid("body-cache-bytes", g.BodyCacheBytes.String(), "want at least 1MiB, or 0 for the default")
	}
	return nil
}

func (g Gateway) codecNames() error {
	numbers := make(map[string]int32, len(g.Codecs))
	for _, number := range slices.Sorted(maps.Keys(g.Codecs)) {
		name := g.Codecs[number]
		shown := fmt.Sprintf("%d=%s", number, name)
		switch {
		case number < 10000:
			return invalid("codecs", shown, "custom codec numbers start at 10000")
		case number == codec.Envelope:
			return invalid("codecs", shown, "the number is reserved for sqsgate")
		case !matches(`^[a-z][a-z0-9._-]{0,31}$`, name):
			return invalid("codecs", shown, "want a name of a-z, 0-9 and ._- that begins with a letter")
		case slices.Contains([]string{"raw", "gzip", "lzop", "zstd", "base64"}, name):
			return invalid("codecs", shown, "the name is reserved")
		}
		if other, taken := numbers[name]; taken {
			return invalid("codecs", shown, "codec %d already has this name", other)
		}
		numbers[name] = number
	}
	return nil
}

func listenAddress(key, address string) error {
	_, port, err := net.SplitHostPort(address)
	if err != nil || !portNumber(port) {
		return invalid(key, address, "want host:port")
	}
	return nil
}

func portNumber(s string) bool {
	_, err := strconv.ParseUint(s, 10, 16)
	return err == nil
}

func relativePath(p string) bool {
	if !matches(`^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+)*$`, p) {
		return false
	}
	return filepath.IsLocal(p) && path.Clean(p) == p && p != "."
}

func matches(pattern, s string) bool { return regexp.MustCompile(pattern).MatchString(s) }

func isHTTP(u *url.URL) bool { return u.Scheme == "http" || u.Scheme == "https" }

// isPlain reports whether a URL has no credentials, query or fragment.
func isPlain(u *url.URL) bool { return u.User == nil && u.RawQuery == "" && u.Fragment == "" }
