package config

import (
	"slices"
	"testing"
	"time"
)

func TestWarningsNameWhatHasNoEffect(t *testing.T) {
	cluster := func(c *Config) { c.YDB, c.Database = "grpc://h:2136/local", "" }
	signatures := func(c *Config) { c.Auth = Auth{Mode: AuthSigV4, Keys: Keys{{AccessKeyID: "id", Secret: "secret"}}} }
	for name, tt := range map[string]struct {
		change func(*Config)
		want   []string
	}{
		"nothing": {func(*Config) {}, nil},
		"cluster": {cluster, nil},
		"embedded server with a cluster": {func(c *Config) {
			cluster(c)
			c.TopicListen, c.TopicAdvertise, c.DataDir, c.Topics.WriteQuota, c.Topics.Profile = ":1", "h:1", "d", "off", "cloud"
		}, []string{"--topic-listen", "--topic-advertise", "--data-dir", "--topicd-write-quota", "--topicd-profile"}},
		"plain password":           {func(c *Config) { cluster(c); c.YDBUser, c.YDBPassword = "u", "secret" }, []string{"--ydb-password"}},
		"plain token":              {func(c *Config) { cluster(c); c.YDBToken = "secret" }, []string{"--ydb-token"}},
		"plain token of a file":    {func(c *Config) { cluster(c); c.YDBTokenFile = "f" }, []string{"--ydb-token-file"}},
		"token by TLS":             {func(c *Config) { cluster(c); c.YDB, c.YDBToken = "grpcs://h:2136/local", "secret" }, nil},
		"token on the loopback":    {func(c *Config) { cluster(c); c.YDB, c.YDBToken = "grpc://127.0.0.1:2136/local", "secret" }, nil},
		"token on the loopback v6": {func(c *Config) { cluster(c); c.YDB, c.YDBToken = "grpc://[::1]:2136/local", "secret" }, nil},
		"token on localhost":       {func(c *Config) { cluster(c); c.YDB, c.YDBToken = "grpc://localhost:2136/local", "secret" }, nil},
		"own plain password": {func(c *Config) {
			c.TopicListen, c.Topics.User, c.Topics.Password = "0.0.0.0:1", "u", "secret"
		}, []string{"--topicd-password"}},
		"own password on the loopback": {func(c *Config) { c.Topics.User, c.Topics.Password = "u", "secret" }, nil},
		"keys without signatures": {func(c *Config) {
			c.Auth = Auth{Mode: AuthNone, StrictRegion: true, Keys: Keys{{AccessKeyID: "A", Secret: "secret"}}}
		}, []string{"auth.keys", "--auth-strict-region"}},
		"open way to other gateways": {func(c *Config) {
			cluster(c)
			c.Peer.Listen, c.Peer.Secret = "0.0.0.0:1", "a secret of gateways"
		}, []string{"--peer-listen"}},
		"signatures alone": {signatures, nil},
		"signatures and a login on every port": {func(c *Config) {
			signatures(c)
			c.Topics.User, c.Topics.Password, c.AdminToken = "u", "secret", someSecret
		}, nil},
		"pages of everybody": {func(c *Config) { c.CORS.Origins = List{"*"} }, []string{"--cors-origins"}},
		"pages of one":       {func(c *Config) { c.CORS.Origins = List{"https://a.example"} }, nil},
		"long throttle":      {func(c *Config) { c.FIFO.ThrottleWait = 10 * time.Second }, []string{"--fifo-throttle-wait"}},
		"more per address":   {func(c *Config) { c.Limits.Connections, c.Limits.ConnectionsPerAddress = 10, 11 }, []string{"--limits-connections-per-address"}},
		"more per queue":     {func(c *Config) { c.Limits.Partitions = 99 }, []string{"--limits-partitions-per-queue"}},
		"declared queues":    {func(c *Config) { c.Limits.Queues, c.Queues = 1, Queues{{Name: "a"}, {Name: "b"}} }, []string{"queues"}},
		"declared depth":     {func(c *Config) { c.Queues = Queues{{Name: "1/2/3/4/5/6/7/8/9"}} }, []string{"queues"}},
		"declared partitions": {func(c *Config) {
			c.Queues = Queues{{Name: "a", Attributes: map[string]string{"YdbMinActivePartitions": "101"}}}
		}, []string{"queues"}},
		"declared within limits": {func(c *Config) {
			c.Queues = Queues{{Name: "a", Attributes: map[string]string{"YdbMaxActivePartitions": "100"}}}
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := defaults(t)
			tt.change(&c)
			c, err := c.Resolved()
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, w := range c.Warnings() {
				got = append(got, w.Setting())
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
	topicd, err := Config{TopicListen: ":0", DataDir: "d"}.ResolvedTopicd()
	if warnings := topicd.Warnings(); err != nil || len(warnings) > 0 {
		t.Errorf("of topicd: %v, %v", warnings, err)
	}
}

func TestAutomaticTopicAddress(t *testing.T) {
	for _, tt := range []struct{ listen, mode, user, want string }{
		{"auto:2136", AuthNone, "", "0.0.0.0:2136"},
		{"auto:2136", AuthSigV4, "", "127.0.0.1:2136"},
		{"auto:2136", AuthSigV4, "u", "0.0.0.0:2136"},
		{":2136", AuthSigV4, "", ":2136"},
	} {
		var c Config
		c.TopicListen, c.Auth.Mode, c.Topics.User = tt.listen, tt.mode, tt.user
		if got := c.TopicAddress(); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}
