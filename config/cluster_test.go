package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func clusterConfig(t *testing.T) Config {
	t.Helper()
	c := defaults(t)
	c.YDB, c.Database = "grpcs://h:2135/local", ""
	return c
}

func TestClusterAddressForms(t *testing.T) {
	for address, want := range map[string]string{
		"grpcs://h:2135/?database=/eu/b1/etn":     "/eu/b1/etn",
		"grpcs://h:2135?database=%2Feu%2Fprod%2F": "/eu/prod",
		"grpc://h:2136/?database=local":           "/local",
		"grpcs://h:2135/?database=":               "",
		"grpcs://h:2135/a?database=/b":            "",
		"grpcs://h:2135/?database=/a&database=/b": "",
		"grpcs://h:2135/?database=/a&token=hush":  "",
		"grpcs://h:2135/a?token=x@hush":           "",
	} {
		c := clusterConfig(t)
		c.YDB = address
		c, err := c.Resolved()
		if c.Database != want || (err == nil) != (want != "") || err != nil && strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: database %q, error %v; want %q", address, c.Database, err, want)
		}
	}
}

func TestClusterSettingsThatConflict(t *testing.T) {
	for key, change := range map[string]func(*Config){
		"ydb-sa-key-file":          func(c *Config) { c.YDBUser, c.YDBSAKeyFile = "u", "f" },
		"ydb-oauth2-key-file":      func(c *Config) { c.YDBMetadataCredentials, c.YDBOAuth2KeyFile = true, "f" },
		"ydb-metadata-credentials": func(c *Config) { c.YDB, c.YDBMetadataCredentials = "", true },
		"ydb-metadata-url":         func(c *Config) { c.YDBMetadataURL = "http://127.0.0.1:1" },
		"ydb-iam-endpoint":         func(c *Config) { c.YDBSAKeyFile, c.YDBIAMEndpoint = "f", "no-port" },
		"ydb-client-cert-file":     func(c *Config) { c.YDBClientCertFile = "f" },
		"ydb-client-key-file":      func(c *Config) { c.YDBClientKeyFile = "f" },
		"ydb-balancer":             func(c *Config) { c.YDBBalancer = "nearest" },
	} {
		c := clusterConfig(t)
		change(&c)
		var bad *Error
		if _, err := c.Resolved(); !errors.As(err, &bad) || bad.Key != key {
			t.Errorf("got %v, want an error of %s", err, key)
		}
	}
}

func TestClusterPasswordMayBeEmpty(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(empty, []byte("\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"", empty} {
		c := clusterConfig(t)
		c.YDBUser, c.YDBPasswordFile = "root", file
		if c, err := c.Resolved(); err != nil || c.YDBUser != "root" || c.YDBPassword != "" {
			t.Errorf("password file %q: user %q, error %v", file, c.YDBUser, err)
		}
	}
}

func TestSDKVariables(t *testing.T) {
	want := func(c Config, keys ...string) {
		t.Helper()
		c, err := c.Resolved()
		if got := c.identities(); err != nil || !slices.Equal(got, keys) {
			t.Errorf("credentials %v (%v), want %v", got, err, keys)
		}
	}
	// Each variable takes precedence over those before it.
	for _, v := range []struct {
		name, value string
		want        []string
	}{
		{"YDB_METADATA_CREDENTIALS", "0", nil},
		{"YDB_OAUTH2_KEY_FILE", "f", []string{"ydb-oauth2-key-file"}},
		{"YDB_STATIC_CREDENTIALS_USER", "u", []string{"ydb-user"}},
		{"YDB_ACCESS_TOKEN_CREDENTIALS", "t", []string{"ydb-token"}},
		{"YDB_METADATA_CREDENTIALS", "1", []string{"ydb-metadata-credentials"}},
		{"YDB_ANONYMOUS_CREDENTIALS", "1", nil},
		{"YDB_SERVICE_ACCOUNT_KEY_FILE_CREDENTIALS", "f", []string{"ydb-sa-key-file"}},
		{"YDB_SERVICE_ACCOUNT_KEY_CREDENTIALS", "{}", []string{"ydb-sa-key"}},
	} {
		t.Setenv(v.name, v.value)
		want(clusterConfig(t), v.want...)
	}
	want(defaults(t)) // the embedded server ignores them
	c := clusterConfig(t)
	c.YDBTokenFile = "f"
	want(c, "ydb-token-file")
}
