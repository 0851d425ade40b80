package config

import (
	"fmt"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func TestFilesWithAByteOrderMark(t *testing.T) {
	testcheck.InEachEncoding(t, func(t *testing.T, save func(string) string) {
		secret := save(someSecret + "\r\n")
		c, _, err := parse(t, []string{
			"--config", save("queues: [{name: own, tags: {city: Zürich}}]\r\n"),
			"--definitions", save("queues: [{name: saved}]\r\n"),
			"--admin-token-file", secret,
			"--peer-listen", "127.0.0.1:0", "--peer-secret-file", secret,
			"--ydb", "grpc://127.0.0.1:1/local", "--ydb-user", "u", "--ydb-password-file", secret,
		}, nil, "")
		testcheck.Must(t, err)
		c, err = c.Resolved()
		testcheck.Must(t, err)
		if len(c.Queues) != 2 || c.Queues[0].Name != "saved" || c.Queues[1].Tags["city"] != "Zürich" {
			t.Errorf("the queues are %v", c.Queues)
		}

		secrets := []Secret{c.AdminToken, c.Peer.Secret, c.YDBPassword}
		for _, form := range []string{`{"keys": [{"access_key_id": "A", "secret_file": %q}]}`, "keys: [{access_key_id: A, secret_file: %q}]\r\n...\r\n"} {
			file, err := OpenKeysFile(save(fmt.Sprintf(form, secret)))
			testcheck.Must(t, err)
			keys, err := file.Resolved()
			testcheck.Must(t, err)
			secrets = append(secrets, keys[0].Secret)
		}

		for i, got := range secrets {
			if got != someSecret {
				t.Errorf("secret %d is %q, want %q", i, string(got), someSecret)
			}
		}
	})
}

func TestEveryYAMLFileIsChecked(t *testing.T) {
	repeated := "- &a " + strings.Repeat("x", 1<<16) + "\n- [" + strings.Repeat("*a,", 1<<10) + "]\n"
	for text, want := range map[string]string{
		"a: 1\n---\nb: 2\n":            "line 2: more than one YAML document",
		"a: 1\n---\n*HUSHHUSH\n":       "the alias *HU... has no anchor",
		repeated:                       "line 2: the aliases make the file larger than 64 MiB",
		"a: &a\n  <<: *a\n":            "line 2: an alias is inside",
		"a:\n- \u00a0HUSH\n":           "line 2 has the special space U+00A0",
		"a: 1\nb: x\n  c:\u202fHUSH\n": "line 2 has the special space U+202F",
		"a: 1\nb: !HUSH\n":             "line 2 has an anchor or a tag without a value",
		"a: 1\nb: &HUSH\n":             "line 2 has an anchor or a tag without a value",
		"a: 1\n# Z\xfcrich\n":          "line 2 is not valid UTF-8",
		"a: *HUSHHUSH\n":               "the alias *HU... has no anchor",
		"a: 1\nb: \"HUSH\\q\"\n":       "line 2: found unknown escape character",
	} {
		_, _, configErr := parse(t, []string{"--config={file}"}, nil, text)
		_, _, definitionsErr := parse(t, []string{"--definitions={file}"}, nil, text)
		_, keysErr := ParseKeysFile([]byte(text + "..."))
		for _, err := range []error{configErr, definitionsErr, keysErr} {
			if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "HUSH") {
				t.Errorf("%.40q: got %.200s, want %q and no secret", text, got, want)
			}
		}
	}
}

func TestManyQueuesMayShareAnAnchor(t *testing.T) {
	var file strings.Builder
	file.WriteString("queues:\n- {name: q, attributes: &usual {VisibilityTimeout: 45, Policy: '" + strings.Repeat(" ", 2000) + "'}}\n")
	for i := range 10_000 {
		fmt.Fprintf(&file, "- {name: q%d, attributes: *usual}\n", i)
	}

	_, err := parseFile([]byte(file.String()))
	testcheck.Must(t, err)
}

func TestSpecialSpacesInsideTextStay(t *testing.T) {
	c, _, err := parse(t, []string{"--config={file}"}, nil, "queues: [{name: q, tags: {a: 10\u00a0km, c: 担当:\u3000山田, b: '\u00a0x'}}]\n")
	testcheck.Must(t, err)
	if tags := c.Queues[0].Tags; tags["a"] != "10\u00a0km" || tags["b"] != "\u00a0x" {
		t.Errorf("the tags are %q", tags)
	}
}

func TestYAMLKeysFileIsNotBlamedForItsJSON(t *testing.T) {
	_, err := ParseKeysFile([]byte("keys: []\n...\n# a comment\n"))
	if got := fmt.Sprint(err); !strings.Contains(got, `its last line must be "..."`) || strings.Contains(got, "JSON") {
		t.Errorf("got %v", err)
	}
}
