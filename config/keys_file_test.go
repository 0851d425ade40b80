package config

import (
	"reflect"
	"strings"
	"testing"
)

const keysYAML = `# Keys of the shop.
keys:
  - access_key_id: ONE
    secret: hush/1+a
    queues: &shop [orders-]
  # Second key.
  - access_key_id: TWO
    secret: "0123"
    queues: *shop
    actions: [SendMessage]
...
`

func TestTruncatedKeysFileIsRejected(t *testing.T) {
	const keysJSON = "{\"keys\": [\n\t{\"access_key_id\": \"ONE\", \"secret\": \"hush\\/1+a\", \"queues\": [\"orders-\"]}\n]}\n"
	for _, whole := range []string{keysYAML, keysJSON} {
		f, err := ParseKeysFile([]byte(whole))
		if err != nil || f.Keys()[0].Secret != "hush/1+a" {
			t.Fatalf("the whole file: %v", err)
		}
		for n := range len(whole) - 1 {
			if _, err := ParseKeysFile([]byte(whole[:n])); err == nil {
				t.Errorf("accepted %q", whole[:n])
			}
		}
	}
}

func TestBadKeysFile(t *testing.T) {
	for file, want := range map[string]string{
		"-----BEGIN PRIVATE KEY-----\nhush1\n-----END PRIVATE KEY-----\n": "not a keys file",
		`{"id": "x", "private_key": "hush1"}`:                             `unknown key "id"`,
		"\n...":                                                           "did not find expected node content",
		"keys: []\n...\nkeys: []\n...":                                    "line 2: did not find expected <document start>",
		"null":                                                            "want a mapping",
		"keys:\n...":                                                      "keys: []",
		"keys: []\n...\n---\nkeys: []\n...":                               "more than one",
		"keys: [{access_key_id: A, secret:hush1}]\n...":                   "line 1: unknown key",
		"keys: [{access_key_id: A, secret: *hush1}]\n...":                 "has no anchor",
		"keys: [{access_key_id: A}]\n...":                                 `key "A": needs a secret`,
		"keys: [{access_key_id: A, secret: hush1}, {access_key_id: A, secret: hush1}]\n...": "duplicate",
	} {
		if _, err := ParseKeysFile([]byte(file)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush1") {
			t.Errorf("%q: %v, want %q and no secret", file, err, want)
		}
	}
}

func TestEditKeysFile(t *testing.T) {
	f, err := ParseKeysFile([]byte(keysYAML))
	if err != nil {
		t.Fatal(err)
	}
	added := Key{AccessKeyID: "007", Secret: "null", Principal: "ci", Queues: []string{"a*"}, Limits: KeyLimits{RequestBytes: 8 << 20}}
	want := Keys{f.Keys()[1], added}
	if err := f.Add(added); err != nil || f.Add(added) == nil || !f.Remove("ONE") || f.Remove("ONE") {
		t.Fatalf("each edit must succeed once: %v", err)
	}
	raw, err := f.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if f, err = ParseKeysFile(raw); err != nil || !reflect.DeepEqual(f.Keys(), want) {
		t.Errorf("%v in\n%s", err, raw)
	}
	if !strings.Contains(string(raw), "# Keys of the shop.") || !strings.Contains(string(raw), "# Second key.") {
		t.Errorf("comments were lost:\n%s", raw)
	}
}
