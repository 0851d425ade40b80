package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testcheck"
)

func TestSecretMistakes(t *testing.T) {
	for want, secrets := range map[string][]Secret{
		"looks like ${NAME}, but sqsgate does not expand variables": {"${A}", "${a_1:-x}", "${A:?unset}", `"${A}"`, "$(A)", "$MY_TOKEN"},

		"begins with a byte order mark":             {"\ufeffhush", "\ufeffhush "},
		"begins with the byte order mark of UTF-16": {"\xff\xfeh\x00", "\xfe\xff\x00h"},

		"ends with a comma":   {"hush,"},
		"ends with a space":   {"hush ", "hush\t", "hush\u00a0"},
		"begins with a space": {" hush"},
		"":                    {"", "pa$$word", "$2b$10$abc", "$ecret", "a${", "two words"},
	} {
		for _, s := range secrets {
			if got := s.mistake(); got != want {
				t.Errorf("%q: got %q, want %q", string(s), got, want)
			}
		}
	}
}

func TestEverySecretIsCheckedForAPlaceholder(t *testing.T) {
	check := func(c Config, key string) {
		t.Helper()
		got := c.mistypedSecrets()
		if len(got) != 1 || got[0].Key != key || strings.Contains(got[0].Text, "HUSH") {
			t.Errorf("%s: the warnings are %v", key, got)
		}

		err := c.rejectPlaceholders()
		if exempt := strings.HasSuffix(key, "-file"); (err == nil) != exempt || strings.Contains(fmt.Sprint(err), "HUSH") {
			t.Errorf("%s: got the error %v, want none: %t", key, err, exempt)
		}
	}

	var c Config
	for _, s := range c.settings() {
		if _, ok := s.value.Interface().(Secret); ok {
			s.value.SetString("${HUSH}")
			check(c, s.name)
			s.value.SetZero()
		}
	}

	c.YDBTokenFile = filepath.Join(t.TempDir(), "token")
	testcheck.Must(t, os.WriteFile(c.YDBTokenFile, []byte("${HUSH}\n"), 0o600))
	check(c, "ydb-token-file")
}

func TestWarningsLeaveASecretInItsPipe(t *testing.T) {
	r, w, err := os.Pipe()
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, r.Close()) })
	_, err = w.WriteString("hush\n")
	testcheck.Must(t, errors.Join(err, w.Close()))

	dir := t.TempDir()
	regular := filepath.Join(dir, "secret")
	testcheck.Must(t, os.WriteFile(regular, []byte("HUSH,\n"), 0o600))
	t.Setenv("HUSH_SECRET", "HUSH,")

	var c Config
	c.Auth.KeysFile = filepath.Join(dir, "keys.yaml")
	keys := fmt.Sprintf(`keys:
  - {access_key_id: A, secret_file: /dev/fd/%d}
  - {access_key_id: B, secret_file: %q}
  - {access_key_id: C, secret_env: HUSH_SECRET}
...`, r.Fd(), regular)
	testcheck.Must(t, os.WriteFile(c.Auth.KeysFile, []byte(keys), 0o600))

	got := c.mistypedKeys()
	if len(got) != 2 || !strings.HasPrefix(got[0].Text, `key "B"`) || !strings.HasPrefix(got[1].Text, `key "C"`) {
		t.Errorf("the warnings are %v", got)
	}

	loaded, err := c.Auth.keysFileOrEmpty().Resolved()
	testcheck.Must(t, err)
	if loaded[0].Secret != "hush" {
		t.Errorf("the secret is %q", string(loaded[0].Secret))
	}
}

func TestPrefixWarnings(t *testing.T) {
	keys := Keys{
		{AccessKeyID: "A", Queues: []string{"orders-", "*"}, Topics: []string{"*", "news*"}},
		{AccessKeyID: "B", Queues: []string{"*", "a,", "a,b"}},
	}
	want := []string{
		`key "A" has the prefix "news*", which matches no name: a prefix has no wildcards, so end it before the *`,
		`key "B" has the prefix "*", which matches no name: * is a wildcard only in a key that lists topics`,
		`key "B" has the prefix "a,", which matches no name: it ends with a comma`,
		`key "B" has the prefix "a,b", which matches no name: it is not split at commas`,
	}
	if got := keys.Warnings(); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestPrefixesThatNoNameCanHave(t *testing.T) {
	for _, c := range []struct{ queue, topic, want string }{
		{queue: "team/"},
		{queue: "orders@"},
		{queue: "orders.fifo"},
		{topic: "news.fi"},
		{queue: "=orders@billing"},
		{topic: "=news.fifo"},
		{queue: "=orders@", want: "names consist of"},
		{topic: "=news.fi", want: "names consist of"},
		{queue: "arn:aws:sqs:us-east-1:000000000000:orders", want: "without the rest of the ARN or URL"},
		{topic: "arn:aws:sns:us-east-1:000000000000:news", want: "without the rest of the ARN or URL"},
		{queue: "http://localhost:9324/000000000000/orders", want: "without the rest of the ARN or URL"},
		{queue: "${STAGE}-", want: "does not expand variables"},
		{queue: "/orders", want: "names consist of"},
		{queue: "my orders", want: "names consist of"},
		{queue: "заказы", want: "names consist of"},
		{topic: "team/", want: "names consist of"},
	} {
		key := Key{Queues: []string{c.queue}}
		if c.topic != "" {
			key = Key{Topics: []string{c.topic}}
		}
		if got := strings.Join(Keys{key}.Warnings(), "\n"); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestMistypedKeysFiles(t *testing.T) {
	for _, c := range []struct{ file, want string }{
		{"{\"keys\": [\n{\"secret\": \"hush\"},\r\n]}", "line 2 has a trailing comma"},
		{`{"keys": [], }`, "line 1 has a trailing comma"},
		{`{"keys": []},`, "line 1 has a trailing comma"},
		{`{"keys": [{"secret": "hush"},`, "incomplete"},
		{"", "incomplete"},
		{"# Keys.\nkeys: []\n", "incomplete"},
		{"keys:\n\t- {access_key_id: A, secret: hush}\n...", "line 2 is indented with a tab"},
		{"keys:\n\u00a0 - {access_key_id: A, secret: hush}\n...", "line 2 has a non-breaking"},
		{"{\"keys\":\u00a0[]}", "line 1 has a non-breaking"},
		{"{\n\"keys\": [] // hush\n}", "line 2 has a comment"},
		{"/* hush */ {\"keys\": []}", "line 1 has a comment"},
		{"# hush\n{\"keys\": []}", "line 1 has a comment"},
		{"// hush\nkeys: []\n...", "line 1 begins with //"},
		{"keys: []\n...\n# hush\n", "line 2: the file must end with"},
		{"keys: [{access_key_id: A, secret: hush, limits: {queues: 500.0}}]\n...", `"500.0" is not a whole number`},
		{"keys: [&k {access_key_id: A, secret: hush, <<: *k}]\n...", "line 1: an alias is inside"},
		{"keys: [{access_key_id: A, secret: hush, actions: ['SendMessage,']}]\n...", "ends with a comma"},
		{"keys: [{access_key_id: A, secret: hush, actions: ['sqs:sns:Publish']}]\n...", "is unknown"},
	} {
		_, err := ParseKeysFile([]byte(c.file))
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: got %v, want %q", c.file, err, c.want)
		}
	}
}

func TestPartitionWarningQuotesTheAttribute(t *testing.T) {
	var c Config
	c.Limits.PartitionsPerQueue = 100
	c.Queues = Queues{{Name: "a", Attributes: map[string]string{"YdbMinActivePartitions": "101"}}}
	if got := c.declaredOverLimits(); len(got) != 1 || !strings.Contains(got[0].Text, "to 101,") {
		t.Errorf("got %v", got)
	}
}

func TestTextOfABlockScalarIsNoComment(t *testing.T) {
	cause := errors.New("unknown key")
	for file, want := range map[string]string{
		"a:\n  b: >-\n    /* all\nc: 3\n":           "unknown key",
		"a: | # text\r\n  x\r\n\r\n  //host\r\n":    "unknown key",
		"a:\n  - |\n    //host\n":                   "unknown key",
		"a:\n  - b: |\n      //host\n    // note\n": "line 4 begins with //",
		"a: |\n  //host\n/* note */\n":              "line 3 begins with /*",
	} {
		if got := diagnose(file, cause); !strings.HasPrefix(got.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, got, want)
		}
	}
}
