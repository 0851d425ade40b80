package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestResolvedRejects(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	cluster := func(c *Config) { c.YDB = "grpc://h:2136/local"; c.Database = "" }
	for name, test := range map[string]struct {
		change func(*Config)
		key    string
	}{
		"no port":             {func(c *Config) { c.Listen = "localhost" }, "listen"},
		"port too large":      {func(c *Config) { c.AdminListen = ":65536" }, "admin-listen"},
		"port by name":        {func(c *Config) { c.TopicListen = ":http" }, "topic-listen"},
		"advertise port 0":    {func(c *Config) { c.TopicAdvertise = "h:0" }, "topic-advertise"},
		"short admin token":   {func(c *Config) { c.AdminToken = "secret" }, "admin-token"},
		"admin token twice":   {func(c *Config) { c.AdminToken, c.AdminTokenFile = "secret", empty }, "admin-token"},
		"empty admin token":   {func(c *Config) { c.AdminTokenFile = empty }, "admin-token-file"},
		"no admin token file": {func(c *Config) { c.AdminTokenFile = empty + "x" }, "admin-token-file"},
		"profiles for all":    {func(c *Config) { c.AdminProfiles, c.AdminListen = true, "0.0.0.0:1" }, "admin-profiles"},
		"profiles for any":    {func(c *Config) { c.AdminProfiles, c.AdminListen = true, ":1" }, "admin-profiles"},
		"proxy by name":       {func(c *Config) { c.TrustedProxies = List{"10.0.0.0/8", "proxy"} }, "trusted-proxies"},
		"proxy with a zone":   {func(c *Config) { c.TrustedProxies = List{"fe80::1%eth0"} }, "trusted-proxies"},
		"several embedded":    {func(c *Config) { c.Peer.Listen = "127.0.0.1:0" }, "peer-listen"},
		"peer without port":   {func(c *Config) { cluster(c); c.Peer.Listen = "h" }, "peer-listen"},
		"open peers":          {func(c *Config) { cluster(c); c.Peer.Listen = ":0" }, "peer-listen"},
		"open peers with keys": {func(c *Config) {
			cluster(c)
			c.Peer.Listen = "127.0.0.1:1"
			c.Auth = Auth{Mode: AuthSigV4, Keys: Keys{{AccessKeyID: "id", Secret: "hush"}}}
		}, "peer-listen"},
		"open peers with client certificates": {func(c *Config) {
			cluster(c)
			c.Peer.Listen = "127.0.0.1:1"
			c.SQSTLS = SQSTLS{Cert: empty, Key: empty, ClientCA: empty}
		}, "peer-listen"},
		"anonymous with a login": {func(c *Config) { c.Topics = Topics{User: "u", Password: "secret", Anonymous: true} }, "topicd-anonymous"},

		"peers at port 0":    {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.Advertise = "127.0.0.1:1", "h:0" }, "peer-advertise"},
		"peer name":          {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.Name = "127.0.0.1:1", "a b" }, "peer-name"},
		"short peer secret":  {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.Secret = "127.0.0.1:1", "short" }, "peer-secret"},
		"masked peer secret": {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.Secret = "127.0.0.1:1", mask }, "peer-secret"},
		"empty peer secret":  {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.SecretFile = "127.0.0.1:1", empty }, "peer-secret-file"},
		"peer secret twice": {func(c *Config) {
			cluster(c)
			c.Peer.Listen, c.Peer.Secret, c.Peer.SecretFile = "127.0.0.1:1", "x", empty
		}, "peer-secret"},
		"three peer secrets":           {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.Secret = "127.0.0.1:1", "a\nb\nc" }, "peer-secret-file"},
		"peer certificate alone":       {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.TLSCert = "127.0.0.1:1", "x" }, "peer-tls-cert"},
		"peer key alone":               {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.TLSKey = "127.0.0.1:1", "x" }, "peer-tls-key"},
		"peer CA alone":                {func(c *Config) { cluster(c); c.Peer.Listen, c.Peer.TLSCA = "127.0.0.1:1", "x" }, "peer-tls-ca"},
		"peer name without port":       {func(c *Config) { cluster(c); c.Peer.Name = "a" }, "peer-name"},
		"origin with a path":           {func(c *Config) { c.CORS.Origins = List{"https://a.example/"} }, "cors-origins"},
		"origin without scheme":        {func(c *Config) { c.CORS.Origins = List{"*", "a.example"} }, "cors-origins"},
		"origin in capitals":           {func(c *Config) { c.CORS.Origins = List{"https://A.example"} }, "cors-origins"},
		"public URL":                   {func(c *Config) { c.PublicURL = "sqs.example.com" }, "public-url"},
		"region":                       {func(c *Config) { c.Region = "eu west" }, "region"},
		"account":                      {func(c *Config) { c.Account = "1234" }, "account"},
		"absolute root":                {func(c *Config) { c.QueueRoot = "/a" }, "queue-root"},
		"root with dots":               {func(c *Config) { c.StateRoot = "a/../b" }, "state-root"},
		"no state root":                {func(c *Config) { c.StateRoot = "" }, "state-root"},
		"one root for both":            {func(c *Config) { c.QueueRoot = c.StateRoot }, "state-root"},
		"consumer":                     {func(c *Config) { c.Consumer = "a/b" }, "consumer"},
		"database":                     {func(c *Config) { c.Database = "local" }, "database"},
		"database with a space":        {func(c *Config) { c.Database = "/my db" }, "database"},
		"database with a NUL":          {func(c *Config) { c.Database = "/lo\x00cal" }, "database"},
		"database beyond ASCII":        {func(c *Config) { c.Database = "/löcal" }, "database"},
		"database above":               {func(c *Config) { c.Database = "/local/../x" }, "database"},
		"database without name":        {func(c *Config) { c.Database = "//local" }, "database"},
		"data dir":                     {func(c *Config) { c.DataDir = "" }, "data-dir"},
		"negative retention":           {func(c *Config) { c.TopicRetention = -time.Hour }, "topic-retention"},
		"half a second":                {func(c *Config) { c.TopicRetention = time.Second / 2 }, "topic-retention"},
		"no time":                      {func(c *Config) { c.RequestTimeout = 0 }, "request-timeout"},
		"idle at once":                 {func(c *Config) { c.QueueIdle = time.Second }, "queue-idle"},
		"long stop":                    {func(c *Config) { c.StopDelay = new(time.Hour) }, "stop-delay"},
		"no rate":                      {func(c *Config) { c.FIFO.MessagesPerSecondPerPartition = 0 }, "fifo-messages-per-second-per-partition"},
		"small cache":                  {func(c *Config) { c.BodyCacheBytes = 1 << 10 }, "body-cache-bytes"},
		"small responses":              {func(c *Config) { c.Receive.MaxResponseBytes = 7 << 20 }, "receive-max-response-bytes"},
		"huge responses":               {func(c *Config) { c.Receive.MaxResponseBytes = 65 << 20 }, "receive-max-response-bytes"},
		"negative limit":               {func(c *Config) { c.Limits.Queues = -1 }, "limits-queues"},
		"negative sessions":            {func(c *Config) { c.Topics.Limits.Sessions = -1 }, "topicd-limits-sessions"},
		"no room for topic requests":   {func(c *Config) { c.Topics.Limits.RequestBytes = 1 << 20 }, "topicd-limits-request-bytes"},
		"few partitions":               {func(c *Config) { c.Limits.PartitionsPerQueue = 9 }, "limits-partitions-per-queue"},
		"no requests":                  {func(c *Config) { c.Limits.Requests = 0 }, "limits-requests"},
		"no room for responses":        {func(c *Config) { c.Limits.ResponseBytes = 64 << 20 }, "limits-response-bytes"},
		"long headers":                 {func(c *Config) { c.Limits.HeaderBytes = 2 << 20 }, "limits-header-bytes"},
		"negative connections":         {func(c *Config) { c.Limits.Connections = -1 }, "limits-connections"},
		"no room for requests":         {func(c *Config) { c.Limits.RequestBytes = 1 << 20 }, "limits-request-bytes"},
		"oversize":                     {func(c *Config) { c.Receive.Oversize = "keep" }, "receive-oversize"},
		"codec below 10000":            {func(c *Config) { c.Codecs = map[int32]string{7: "x"} }, "codecs"},
		"codec of the gateway":         {func(c *Config) { c.Codecs = map[int32]string{10077: "x"} }, "codecs"},
		"codec name taken":             {func(c *Config) { c.Codecs = map[int32]string{10001: "gzip"} }, "codecs"},
		"codec name twice":             {func(c *Config) { c.Codecs = map[int32]string{10001: "x", 10002: "x"} }, "codecs"},
		"codec name a number":          {func(c *Config) { c.Codecs = map[int32]string{10001: "10002"} }, "codecs"},
		"signatures":                   {func(c *Config) { c.Auth.Mode = "sigv4" }, "auth-mode"},
		"unknown auth":                 {func(c *Config) { c.Auth.Mode = "basic" }, "auth-mode"},
		"database user without name":   {func(c *Config) { c.YDB, c.YDBUserInDatabase = "grpc://h:1/d", true }, "ydb-user-in-database"},
		"user without cluster":         {func(c *Config) { c.YDBUser = "u" }, "ydb-user"},
		"cluster scheme":               {func(c *Config) { c.YDB = "http://h:1/local" }, "ydb"},
		"cluster port":                 {func(c *Config) { c.YDB = "grpc://h/local" }, "ydb"},
		"cluster database":             {func(c *Config) { c.YDB = "grpc://h:1/" }, "ydb"},
		"password in address":          {func(c *Config) { c.YDB = "grpc://u:secret@h:1/local" }, "ydb"},
		"other database":               {func(c *Config) { cluster(c); c.Database = "/other" }, "database"},
		"password without user":        {func(c *Config) { cluster(c); c.YDBPassword = "secret" }, "ydb-password"},
		"user and token":               {func(c *Config) { cluster(c); c.YDBUser, c.YDBPassword, c.YDBToken = "u", "secret", "secret" }, "ydb-token"},
		"unknown profile":              {func(c *Config) { c.Topics.Profile = "23.4" }, "topicd-profile"},
		"latency too high":             {func(c *Config) { c.Topics.Latency = time.Second }, "topicd-latency"},
		"certificate beside a cluster": {func(c *Config) { cluster(c); c.TLSCert, c.TLSKey = empty, empty }, "tls-cert"},
		"own user beside a cluster":    {func(c *Config) { cluster(c); c.Topics.User, c.Topics.Password = "u", "secret" }, "topicd-user"},
		"CA without TLS":               {func(c *Config) { cluster(c); c.YDBCAFile = empty }, "ydb-ca-file"},
	} {
		t.Run(name, func(t *testing.T) {
			c := defaults(t)
			test.change(&c)
			_, err := c.Resolved()
			bad, ok := errors.AsType[*Error](err)
			if !ok {
				t.Fatalf("got %v, want an *Error", err)
			}
			if bad.Key != test.key {
				t.Errorf("the error names %s, want %s: %v", bad.Key, test.key, err)
			}
			said := err.Error() // the names of settings may contain "secret"
			for _, name := range []string{"--peer-secret-file", "--peer-secret", "the secret", "secrets"} {
				said = strings.ReplaceAll(said, name, "")
			}
			if strings.Contains(said, "secret") {
				t.Errorf("a secret shows: %v", err)
			}
		})
	}
}

func TestResolvedOnACluster(t *testing.T) {
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := defaults(t)
	c.Database, c.TopicRetention = "", 0
	c.YDB, c.YDBUser, c.YDBPasswordFile = "grpcs://h:2135/eu/prod", "u", password
	c, err := c.Resolved()
	if err != nil {
		t.Fatal(err)
	}
	if c.Database != "/eu/prod" || c.TopicRetention != 24*time.Hour || c.YDBPassword != "secret" || c.Embedded() {
		t.Errorf("database %q, retention %v, embedded %v", c.Database, c.TopicRetention, c.Embedded())
	}
}

func TestResolvedTopicdLooksAtItsPartsAlone(t *testing.T) {
	c := Config{TopicListen: ":0", DataDir: "d"}
	c, err := c.ResolvedTopicd()
	if err != nil || c.Database != "/local" {
		t.Errorf("database %q, error %v", c.Database, err)
	}
}
