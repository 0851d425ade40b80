package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"sqsgate/config"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// command runs sqsgate in this process and returns its exit status and all its output.
func command(t *testing.T, args ...string) (int, string) {
	var out bytes.Buffer
	status := run(t.Context(), args, nil, &out, &out)
	return status, out.String()
}

func TestConcurrentKeyEdits(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "keys.yaml")
	outputs := make([]string, 8)
	var all sync.WaitGroup
	for i := range outputs {
		all.Go(func() { _, outputs[i] = command(t, "keys", "add", "--file", path, "--queue", "orders-") })
	}
	all.Wait()
	file, err := config.OpenKeysFile(path)
	if err != nil || len(file.Keys()) != len(outputs) {
		t.Fatalf("%v; output: %v", err, outputs)
	}
	_, list := command(t, "keys", "list", "--file", path)
	for _, k := range file.Keys() {
		printed := "AWS_ACCESS_KEY_ID=" + k.AccessKeyID + "\nAWS_SECRET_ACCESS_KEY=" + string(k.Secret) + "\n"
		if !strings.Contains(strings.Join(outputs, ""), printed) || !strings.Contains(list, k.AccessKeyID) || strings.Contains(list, string(k.Secret)) {
			t.Errorf("key %s: add printed %v, list printed %s", k.AccessKeyID, outputs, list)
		}
		all.Go(func() { command(t, "keys", "revoke", "--file", path, k.AccessKeyID) })
	}
	all.Wait()
	keys, err := loadKeys(config.Config{Gateway: config.Gateway{Auth: config.Auth{Mode: config.AuthSigV4, KeysFile: path}}})
	if err != nil || len(keys.current.all) != 0 || keys.current.verifier == nil {
		t.Errorf("a file without keys must load and still require signatures: %v", err)
	}
	entries, _ := os.ReadDir(dir)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 || len(entries) != 1 {
		t.Errorf("%v, %v, directory %v", info, err, entries)
	}
}

func TestKeyEditKeepsOnlyDeliberateGroupAccess(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.yaml")
	command(t, "keys", "add", "--file", path)
	for before, want := range map[os.FileMode]os.FileMode{0o640: 0o640, 0o644: 0o600} {
		if err := os.Chmod(path, before); err != nil {
			t.Fatal(err)
		}
		status, out := command(t, "keys", "add", "--file", path)
		if info, err := os.Stat(path); status != 0 || err != nil || info.Mode().Perm() != want {
			t.Errorf("mode %v: %v, %v, %s", before, info, err, out)
		}
	}
}

func TestRejectedKeyEditsChangeNothing(t *testing.T) {
	t.Parallel()
	const valid = "keys: [{access_key_id: A, secret: hush}]\n...\n"
	for _, c := range []struct{ file, args, want string }{
		{valid, "add --id=A", "duplicate"},
		{valid, "add --queue=", "empty prefix"},
		{valid, "add --queue=* --action=sns:Publish", "needs topics"},
		{"keys: [{access_key_id: A, secret: hush, topics: ['=']}]\n...\n", "add", "a name must follow ="},
		{"keys: [{access_key_id: A, secret: hush, queues: [orders]}]\n...\n", "add", `write "=orders" for only that name, or "orders*"`},
		{valid, "add --action=", "is unknown"},
		{valid, "add --action=Send", "is unknown"},
		{valid, "revoke B", `no key "B"`},
		{"keys: [{access_key_id: A, secret: hush}, {access_key_id: B, secret: hush, queues: [orders]}]\n...\n", "revoke A", `would be invalid: key "B"`},
		{"keys: [{access_key_id: A, secret: hush}]\n", "add", "incomplete"},
	} {
		path := filepath.Join(t.TempDir(), "keys.yaml")
		if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		status, out := command(t, append(strings.Fields("keys "+c.args), "--file", path)...)
		if after, _ := os.ReadFile(path); status == 0 || !strings.Contains(out, c.want) || !strings.Contains(out, path) || string(after) != c.file {
			t.Errorf("%s: status %d, output %q, file %q", c.args, status, out, after)
		}
	}
}

func TestAnInvalidKeyCanBeRevoked(t *testing.T) {
	t.Parallel()
	for _, invalid := range []string{
		"{access_key_id: A, secret: hush, queues: [orders]}",
		"{queus: [orders-], access-key-id: A, secret: hush}",
		"{access_key_id: A, secret: hush}, {access_key_id: A, secret: other}",
	} {
		path := filepath.Join(t.TempDir(), "keys.yaml")
		testcheck.Must(t, os.WriteFile(path, []byte("keys: ["+invalid+", {access_key_id: B, secret: hush}]\n...\n"), 0o600))
		if status, out := command(t, "keys", "revoke", "--file", path, "A"); status != 0 {
			t.Fatalf("%s: status %d, output %q", invalid, status, out)
		}

		file, err := config.OpenKeysFile(path)
		testcheck.Must(t, err)
		if keys := file.Keys(); len(keys) != 1 || keys[0].AccessKeyID != "B" {
			t.Errorf("%s: the file has the keys %v, want only B", invalid, keys)
		}
	}
}

func TestKeyCommandsKeepEveryRestrictionAndShowNoSecret(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.yaml")
	_, added := command(t, append(strings.Fields(`keys add --id=A --principal=shop --queue=orders --topic=news --action=SendMessage
		--requests-per-second=3 --request-bytes=8MiB --max-queues=5 --file`), path)...)
	file, err := config.OpenKeysFile(path)
	testcheck.Must(t, err)
	key := file.Keys()[0]

	limits := config.KeyLimits{RequestsPerSecond: 3, RequestBytes: 8 << 20, Queues: 5}
	if key.Principal != "shop" || key.Limits != limits || fmt.Sprint(key.Queues, key.Topics, key.Actions) != "[=orders] [=news] [SendMessage]" {
		t.Errorf("the key is %+v", key)
	}

	_, listed := command(t, "keys", "list", "--file", path)
	_, revoked := command(t, "keys", "revoke", "--file", path, "A")
	secret := string(key.Secret)
	if !strings.Contains(added, secret) || strings.Contains(listed+revoked+readFile(t, path), secret) {
		t.Errorf("add printed %q, list %q and revoke %q; the file has %q", added, listed, revoked, readFile(t, path))
	}
}

func TestKeysAddGrantsExactNamesAndPrefixes(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.yaml")
	const old = "keys: [{access_key_id: OLD, secret: hush, queues: [orders, orders*, '*']}, {access_key_id: GONE, secret: hush}]\n...\n"
	testcheck.Must(t, os.WriteFile(path, []byte(old), 0o600))

	for _, args := range []string{
		"add --id=QUEUES --queue=orders --queue=orders.fifo --queue=a@b --queue=c* --queue=d- --queue=e_ --queue=f. --queue=g/ --queue=h@ --queue=i-*",
		"add --id=TOPICS --queue=* --topic=news --topic=news.fifo --topic=a* --topic=b-",
		"add --id=ALL --queue=*",
		"revoke GONE",
	} {
		if status, out := command(t, append(strings.Fields("keys "+args), "--file", path)...); status != 0 || strings.Contains(out, "warning") {
			t.Fatalf("%s: status %d and output %q", args, status, out)
		}
	}

	file, err := config.OpenKeysFile(path)
	testcheck.Must(t, err)
	var got []string
	for _, key := range file.Keys() {
		got = append(got, fmt.Sprint(key.Queues, key.Topics, len(key.Actions)))
	}
	want := []string{
		"[orders orders* *] [] 0",
		"[=orders =orders.fifo =a@b c* d- e_ f. g/ h@ i-*] [] 0",
		"[*] [=news =news.fifo a* b-] 0",
		fmt.Sprint("[] [] ", len(config.Actions())),
	}
	if !slices.Equal(got, want) {
		t.Errorf("the file has %q, want %q", got, want)
	}

	_, listed := command(t, "keys", "list", "--file", path)
	for _, names := range []string{" orders*,* ", " orders,orders.fifo,a@b,c*,d-*,", " news,news.fifo,a*,b-*\n"} {
		if !strings.Contains(listed, names) {
			t.Errorf("the list lacks %q:\n%s", names, listed)
		}
	}
}

func TestNewKeyGetsMoreRightsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	const keys = `keys:
  - {access_key_id: A, secret: hush, principal: shop, queues: [=orders, jobs-], actions: [SendMessage]}
  - {access_key_id: B, secret: hush, principal: shop, queues: [=orders], actions: [ReceiveMessage]}
  - {access_key_id: C, secret: hush, principal: news, queues: ["*"], topics: [=news]}
  - {access_key_id: slow, secret: hush, limits: {requests_per_second: 10, request_bytes: 16MiB, queues: 5}}
  - {access_key_id: D, secret: hush, principal: admin}
...
`
	for args, wider := range map[string]bool{
		"shop --queue=orders --queue=jobs- --action=SendMessage":                                    false,
		"shop --queue=orders --action=sqs:SendMessage --action=ReceiveMessage":                      false,
		"shop --queue=orders@ --queue=orders@a --queue=jobs-a* --action=SendMessage --max-queues=1": false,
		"news --queue=a --topic=news":                                                               false,
		"slow --requests-per-second=10 --request-bytes=8MiB --max-queues=5":                         false,
		"admin":    false,
		"stranger": false,

		"shop":                      true,
		"shop --queue=orders":       true,
		"shop --action=SendMessage": true,
		"shop --queue=orders* --action=SendMessage":   true,
		"shop --queue=orders2 --action=SendMessage":   true,
		"shop --queue=jobs* --action=SendMessage":     true,
		"shop --queue=jobs- --action=ReceiveMessage":  true,
		"shop --queue=orders --action=sqs:PurgeQueue": true,
		"shop --topic=orders --action=sns:Publish":    true,
		"news":           true,
		"news --topic=*": true,
		"slow --request-bytes=16MiB --max-queues=5":                          true,
		"slow --requests-per-second=10 --request-bytes=17MiB --max-queues=5": true,
		"slow --requests-per-second=10 --request-bytes=16MiB --max-queues=6": true,
	} {
		path := filepath.Join(t.TempDir(), "keys.yaml")
		testcheck.Must(t, os.WriteFile(path, []byte(keys), 0o600))
		line := append(strings.Fields("keys add --principal "+args), "--file", path)

		status, out := command(t, line...)
		rejected := status != 0 && strings.Contains(out, "--allow-more-rights") && readFile(t, path) == keys
		if rejected != wider || (status == 0) == wider || strings.Contains(out, "hush") {
			t.Errorf("%s: status %d and output %q, want a rejection: %t", args, status, out, wider)
		}
		if status, out := command(t, append(line, "--allow-more-rights")...); status != 0 {
			t.Errorf("%s --allow-more-rights: status %d and output %q", args, status, out)
		}
	}
}

func TestKeysAddWarnsOnlyOfTheNewKey(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.yaml")
	command(t, "keys", "add", "--file", path, "--queue", "*orders-")

	status, out := command(t, "keys", "add", "--file", path, "--id", "production-billing-service-2026", "--queue", "*billing-")

	const want = `(key 2 of the list) has the prefix "*billing-"`
	if status != 0 || !strings.Contains(out, want) || strings.Contains(out, "orders-") {
		t.Errorf("status %d and output %q, want only the warning %q", status, out, want)
	}
}

func TestKeyEditWaitsForAnother(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.yaml")
	synctest.Test(t, func(t *testing.T) {
		err := editKeysFile(t.Context(), path, openOrNewKeysFile, func(*config.KeysFile) error {
			return editKeysFile(t.Context(), path, openOrNewKeysFile, func(*config.KeysFile) error { return nil })
		})
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			t.Errorf("an edit during another one returned %v", err)
		}
	})
}
