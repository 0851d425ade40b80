package config

import (
	"slices"
	"strings"
	"testing"
)

func TestPrefixWarnings(t *testing.T) {
	keys := Keys{
		{AccessKeyID: "A", Queues: []string{"orders-", "*"}, Topics: []string{"*", "news*", "*news", "=news*"}},
		{AccessKeyID: "B", Queues: []string{"*", "a,", "a,b"}},
	}
	want := []string{
		`key "A" has the prefix "*news", which matches no name: * may only end a prefix`,
		`key "A" has the exact name "news*", which matches no name: * may only end a prefix`,
		`key "B" has the prefix "*", which matches no name: * is a wildcard only in a key that lists topics`,
		`key "B" has the prefix "a,", which matches no name: it is not split at commas`,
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
		{queue: "${STAGE}-", want: "names consist of"},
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
		{"{\"keys\": [\n{\"secret\": \"hush\"},\r\n]}", "syntax error in line 3"},
		{`{"keys": [], }`, "syntax error in line 1"},
		{`{"keys": []},`, "syntax error in line 1"},
		{`{"keys": [{"secret": "hush"},`, "incomplete"},
		{"", "incomplete"},
		{"# Keys.\nkeys: []\n", "incomplete"},
		{"keys:\n\t- {access_key_id: A, secret: hush}\n...", "line 2: found character that cannot start any token"},
		{"keys:\n\u00a0 - {access_key_id: A, secret: hush}\n...", "line 2: mapping values are not allowed"},
		{"{\"keys\":\u00a0[]}", "syntax error in line 1"},
		{"{\n\"keys\": [] // hush\n}", "syntax error in line 2"},
		{"/* hush */ {\"keys\": []}", "syntax error in line 1"},
		{"# hush\n{\"keys\": []}", "syntax error in line 1"},
		{"// hush\nkeys: []\n...", "line 2: mapping values are not allowed"},
		{"keys: []\n...\n# hush\n", `its last line must be "..."`},
		{"keys: [{access_key_id: A, secret: hush, limits: {queues: 500.0}}]\n...", `"500.0" is not a whole number`},
		{"keys: [&k {access_key_id: A, secret: hush, <<: *k}]\n...", "line 1: an alias is inside"},
		{"keys: [{access_key_id: A, secret: hush, actions: ['SendMessage,']}]\n...", `action "SendMessage," is unknown`},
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
