package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
)

func TestMergeKeys(t *testing.T) {
	for _, c := range []struct{ merged, plain string }{
		{"{data-dir: own, <<: {data_dir: other, region: r}}", "{data_dir: own, region: r}"},
		{"<<: [{<<: {region: first}}, {region: second, data_dir: d}]", "{region: first, data_dir: d}"},
		{"{sqs_tls: &t {cert: c, key: k}, admin_tls: {<<: *t, key: own}}", "{sqs_tls: {cert: c, key: k}, admin_tls: {cert: c, key: own}}"},
		{"codecs: {<<: {10001: a}}", "codecs: {10001: a}"},
		{"queues: [&q {name: a, tags: {x: y}}, {<<: *q, name: b}]", "queues: [{name: a, tags: {x: y}}, {name: b, tags: {x: y}}]"},
		{"queues: [{name: a, tags: {<<: {a-b: 1}, a_b: 2}}]", "queues: [{name: a, tags: {a-b: 1, a_b: 2}}]"},
		{"queues: [{name: a, tags: {<<: text}}]", "queues: [{name: a, tags: {'<<': text}}]"},
		{
			"topics: [{<<: {name: t}, subscriptions: [{<<: {queue: q}, attributes: {<<: {RawMessageDelivery: true}}}]}]",
			"topics: [{name: t, subscriptions: [{queue: q, attributes: {RawMessageDelivery: true}}]}]",
		},
	} {
		got, _, err := parse(t, []string{"--config={file}"}, nil, c.merged)
		testcheck.Must(t, err)
		want, _, err := parse(t, []string{"--config={file}"}, nil, c.plain)
		testcheck.Must(t, err)
		want.File = got.File
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.merged, diff)
		}
	}
}

func TestRemovingAMergedKeyKeepsTheRestrictions(t *testing.T) {
	file, err := ParseKeysFile([]byte(`keys:
  - &first {access_key_id: A, secret: a, queues: &own [orders-], actions: [sqs:SendMessage]}
  - {<<: *first, access_key_id: B, secret: b}
...`))
	testcheck.Must(t, err)
	file.Remove("A")
	raw, err := file.Encode()
	testcheck.Must(t, err)

	file, err = ParseKeysFile(raw)
	testcheck.Must(t, err)
	want := Keys{{AccessKeyID: "B", Secret: "b", Queues: []string{"orders-"}, Actions: []string{"SendMessage"}}}
	if diff := cmp.Diff(want, file.Keys()); diff != "" {
		t.Error(diff)
	}
	if strings.Contains(string(raw), "secret: a") {
		t.Errorf("the revoked secret is still in the file:\n%s", raw)
	}
	if strings.Contains(string(raw), "&") { // Other parsers reject an anchor that two merged copies have.
		t.Errorf("an anchor is left in the file:\n%s", raw)
	}
}

func TestRemovingAKeyKeepsTheCommentOfAnAlias(t *testing.T) {
	for name, queues := range map[string]string{"flow": " [orders-]", "block": "\n      - orders-"} {
		file, err := ParseKeysFile([]byte(`keys:
  - access_key_id: A
    secret: a
    queues: &shared` + queues + `
  - access_key_id: B
    secret: b
    queues: *shared # agreed with billing
    principal: billing
...`))
		testcheck.Must(t, err)
		file.Remove("A")
		raw, err := file.Encode()
		testcheck.Must(t, err)

		if !strings.Contains(string(raw), "queues: [orders-] # agreed with billing\n") {
			t.Errorf("%s: the comment has left its line:\n%s", name, raw)
		}
	}
}
