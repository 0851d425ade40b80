package config

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// Each form means the same as a flag, as a variable and in the file.
func TestTypedForms(t *testing.T) {
	for _, tc := range []struct{ flag, typed, canonical string }{
		{"body-cache-bytes", "128MB", "128000000"},
		{"body-cache-bytes", "1Gi", "1073741824"},
		{"log-level", "INFO", "info"},
		{"log-level", "Warning", "warn"},
		{"log-format", "JSON", "json"},
		{"auth-mode", "SigV4", "sigv4"},
		{"receive-oversize", "Dead-Letter", "dead_letter"},
		{"topicd-write-quota", "OFF", "off"},
		{"topicd-profile", "Cloud", "cloud"},
		{"queue-idle", "1d", "24h"},
		{"stop-delay", "5 seconds", "5s"},
		{"listen", "9000", "127.0.0.1:9000"},
		{"admin-listen", "0", "127.0.0.1:0"},
		{"topic-listen", "2135", "127.0.0.1:2135"},
		{"peer-listen", "9330", "127.0.0.1:9330"},
		{"aws-cooldowns", "On", "true"},
		{"aws-cooldowns", "off", "false"},
		{"public-url", "http://x", "http://x"},
	} {
		want, _, err := parse(t, []string{"--" + tc.flag + "=" + tc.canonical}, nil, "")
		if err != nil {
			t.Fatal(err)
		}
		for how, in := range map[string]struct{ args, env []string }{
			"flag":     {args: []string{"--" + tc.flag + "=" + tc.typed}},
			"variable": {env: []string{envName(tc.flag) + "=" + tc.typed}},
			"file":     {args: []string{"--config={file}"}},
		} {
			got, _, err := parse(t, in.args, in.env, tc.flag+": "+tc.typed+"\n")
			got.File = ""
			if diff := cmp.Diff(want, got); err != nil || diff != "" {
				t.Errorf("%s %s as a %s: %v\n%s", tc.flag, tc.typed, how, err, diff)
			}
		}
	}
}

func TestNestedKeysWithDashes(t *testing.T) {
	const file = "fifo: {throttle-wait: 3s}\ntopicd:\n  limits:\n    request-bytes: 1GB\nauth:\n  keys:\n    - {access-key-id: a-b, secret-env: S}\n" +
		"queues:\n  - {name: q, tags: {cost-center: \"a\u00a0b\"}}\n"
	c, _, err := parse(t, []string{"--config={file}"}, nil, file)
	if err != nil {
		t.Fatal(err)
	}
	got := []any{c.FIFO.ThrottleWait, c.Topics.Limits.RequestBytes, c.Auth.Keys, c.Queues[0].Tags}
	want := []any{3 * time.Second, Bytes(1e9), Keys{{AccessKeyID: "a-b", SecretEnv: "S"}}, map[string]string{"cost-center": "a\u00a0b"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestMistakesInTheFileAreExplained(t *testing.T) {
	for file, want := range map[string]string{
		"request_timeout: 10\n":                      "write 10s",
		"fifo:\n\tthrottle_wait: 1s\n":               "line 2: found character that cannot start any token",
		"fifo:\n\u00a0\u00a0throttle_wait: 1s\n":     "line 2 has the special space U+00A0",
		"# a:\u00a0b\nregion:\u00a0eu-west-1\n":      "line 2 has the special space U+00A0",
		"queues:\n  -\u00a0name: q\n":                "line 2: want a list of queues",
		"public_url: http://a\npublic-url: http://b": "already set on line 1",
		"{admin_token:\u00a0HUSH}":                   "line 1 has the special space U+00A0",
		"{admin_token:HUSH}":                         `line 1: unknown key "admin_token:...": want a space`,
		"log_level: debug,\n":                        `line 1: "debug," is not one of`,
		"Local:\n  Host: localhost\n":                `line 1: unknown key "Local"`,
	} {
		if _, _, err := parse(t, []string{"--config={file}"}, nil, file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
}
