package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"sqsgate/config"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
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
	file, err := openKeysFile(path)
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
		{valid, "add --action=", "is unknown"},
		{valid, "add --action=Send", "is unknown"},
		{valid, "revoke B", `no key "B"`},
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

func TestKeyCommandsKeepEveryRestrictionAndShowNoSecret(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.yaml")
	_, added := command(t, append(strings.Fields(`keys add --id=A --principal=shop --queue=orders --topic=news --action=SendMessage
		--requests-per-second=3 --request-bytes=8MiB --max-queues=5 --file`), path)...)
	file, err := openKeysFile(path)
	testcheck.Must(t, err)
	key := file.Keys()[0]

	limits := config.KeyLimits{RequestsPerSecond: 3, RequestBytes: 8 << 20, Queues: 5}
	if key.Principal != "shop" || key.Limits != limits || fmt.Sprint(key.Queues, key.Topics, key.Actions) != "[orders] [news] [SendMessage]" {
		t.Errorf("the key is %+v", key)
	}

	_, listed := command(t, "keys", "list", "--file", path)
	_, revoked := command(t, "keys", "revoke", "--file", path, "A")
	secret := string(key.Secret)
	if !strings.Contains(added, secret) || strings.Contains(listed+revoked+readFile(t, path), secret) {
		t.Errorf("add printed %q, list %q and revoke %q; the file has %q", added, listed, revoked, readFile(t, path))
	}
}

func TestKeysAddWarnsOnlyOfTheNewKey(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.yaml")
	command(t, "keys", "add", "--file", path, "--queue", "orders-*")

	status, out := command(t, "keys", "add", "--file", path, "--id", "production-billing-service-2026", "--queue", "billing-*")

	const want = `(key 2 of the list) has the prefix "billing-*"`
	if status != 0 || !strings.Contains(out, want) || strings.Contains(out, "orders-") {
		t.Errorf("status %d and output %q, want only the warning %q", status, out, want)
	}
}

func TestKeyEditWaitsForAnother(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.yaml")
	synctest.Test(t, func(t *testing.T) {
		err := editKeysFile(t.Context(), path, true, func(*config.KeysFile) error {
			return editKeysFile(t.Context(), path, true, func(*config.KeysFile) error { return nil })
		})
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			t.Errorf("an edit during another one returned %v", err)
		}
	})
}
