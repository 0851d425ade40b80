package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
)

func withDefinitions(t *testing.T, saved string, args ...string) []string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "saved.yaml")
	testcheck.Must(t, os.WriteFile(path, []byte(saved), 0o600))
	return append(args, "--config", "{file}", "--definitions", path)
}

func TestDefinitionsAreMergedWithTheConfiguration(t *testing.T) {
	const saved = `
region: eu-west-2
account: "012345678901"
auto_create_queues: true
queues:
  - {name: saved}
  - {name: bare, attributes: {Policy: p}, tags: {a: b}}
  - {name: both, attributes: {Policy: p, DelaySeconds: 1, KmsMasterKeyId: k}, tags: {a-b: saved, c: saved}}
topics:
  - name: events
    attributes: {Policy: p}
    subscriptions: [{queue: saved}, {queue: both, attributes: {FilterPolicy: f, RawMessageDelivery: true}}]
`
	const own = `
account: 012345678901
auto_create_queues: false
auth: {mode: sigv4}
queues:
  - {name: own, attributes: &usual {DelaySeconds: 2}, tags: &tags {a_b: own, c: own}}
  - {name: both, attributes: {<<: *usual, KmsMasterKeyId: ""}, tags: *tags}
  - {name: bare, tags: null}
topics:
  - name: events
    subscriptions: [{queue: own}, {queue: both, attributes: {RawMessageDelivery: false}}]
`
	const merged = `
region: eu-west-2
account: 012345678901
auth: {mode: sigv4}
queues:
  - {name: saved}
  - {name: bare, attributes: {Policy: p}, tags: {a: b}}
  - {name: both, attributes: {Policy: p, DelaySeconds: 2, KmsMasterKeyId: ""}, tags: {a-b: saved, a_b: own, c: own}}
  - {name: own, attributes: {DelaySeconds: 2}, tags: {a_b: own, c: own}}
topics:
  - name: events
    attributes: {Policy: p}
    subscriptions: [{queue: saved}, {queue: both, attributes: {FilterPolicy: f, RawMessageDelivery: false}}, {queue: own}]
`
	for configuration, equivalent := range map[string]string{own: merged, "queues:": saved} {
		got, _, err := parse(t, withDefinitions(t, saved), nil, configuration)
		testcheck.Must(t, err)
		want, _, err := parse(t, []string{"--config", "{file}"}, nil, equivalent)
		testcheck.Must(t, err)

		if diff := cmp.Diff([]string{"config", "definitions"}, Changed(want, got)); diff != "" {
			t.Errorf("the settings that differ:\n%s\nqueues: %v\ntopics: %v", diff, got.Queues, got.SNSTopics)
		}
	}
}

func TestInvalidDefinitions(t *testing.T) {
	for _, c := range []struct{ saved, own, flag, variable, want string }{
		{saved: "", want: "the file is empty"},
		{saved: "queues: []\nauth: {mode: none}", want: "line 2: the setting auth-mode belongs in the --config file"},
		{saved: "region: a", own: "region: b", want: `sqsgate.yaml line 1 sets "b"`},
		{saved: "region: a", own: "region: a", flag: "--region=us-east-1", want: `--region sets "us-east-1"`},
		{saved: "account: 1", variable: "SQSGATE_ACCOUNT=2", want: `SQSGATE_ACCOUNT sets "2"`},
		{saved: "queues: [{name: a, tags: b}]", own: "queues: [{name: a}]", want: `saved.yaml": line 1: queue "a"`},
		{saved: "queues: [{name: a, tags: {}}]", own: "queues: [{name: a, tags: b}]", want: `sqsgate.yaml line 1: line 1: queue "a"`},
	} {
		_, _, err := parse(t, withDefinitions(t, c.saved, strings.Fields(c.flag)...), []string{c.variable}, c.own)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got the error %v, want %q", err, c.want)
		}
	}
}

func TestOnlyAnAccountOfTheDefinitionsAloneGetsAWarning(t *testing.T) {
	const other = "account: '111122223333'"
	for _, c := range []struct {
		saved, own, flag, variable string
		warnings                   int
	}{
		{saved: other, warnings: 1},
		{saved: other, own: other},
		{saved: other, flag: "--account=111122223333"},
		{saved: other, variable: "SQSGATE_ACCOUNT=111122223333"},
		{saved: "account: 000000000000\nregion: eu-west-2"},
	} {
		_, r, err := parse(t, withDefinitions(t, c.saved, strings.Fields(c.flag)...), []string{c.variable}, c.own)
		testcheck.Must(t, err)
		if got := r.DefinitionWarnings(); len(got) != c.warnings {
			t.Errorf("%+v: the warnings are %v", c, got)
		}
	}
}
