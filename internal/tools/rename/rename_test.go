package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/testing/testsize"
)

const hosted = "example.org/team/sqsgate"

// A copy of the module is renamed twice. Every import resolves under the new path, and no file contains
// the old one.
func TestRename(t *testing.T) {
	testsize.Long(t)
	root := copied(t, filepath.Join("..", "..", ".."))
	for _, to := range []string{"example.com/first", hosted} {
		if err := rename(root, to); err != nil {
			t.Fatal(err)
		}
	}
	list := exec.Command("go", "list", "-e", "-test", "-f", `{{range .DepsErrors}}{{$.ImportPath}}: {{.}}{{"\n"}}{{end}}`, "./...")
	list.Dir = root
	var diagnostics strings.Builder // The go command also reports its downloads there.
	list.Stderr = &diagnostics
	if out, err := list.Output(); err != nil || len(strings.TrimSpace(string(out))) > 0 {
		t.Errorf("not every import is found: %v\n%s%s", err, out, diagnostics.String())
	}
	for file, lines := range map[string][]string{
		".golangci.yml":              {"prefix(" + hosted + ")", "module-path: " + hosted + "}"},
		"examples/go.mod":            {"\t" + hosted + " v0.0.0", "replace " + hosted + " => .."},
		"examples/worker/main.go":    {`"` + hosted + `/worker"`},
		"e2e/harness_binary_test.go": {`"` + hosted + `/cmd/sqsgate"`},
	} {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range lines {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s has no %q", file, want)
			}
		}
	}
	// The tests that need types would compile the module again under its new name, and this one would call itself.
	const skipped = "^(TestYDBContract|TestPartitionLoopDoesNotReachUpward|TestRename)$"
	test := exec.Command("go", "test", "-skip", skipped, "./internal/testing/archtest", "./internal/tools/rename")
	test.Dir = root
	if out, err := test.CombinedOutput(); err != nil {
		t.Errorf("the tests that depend on the module's path fail: %v\n%s", err, out)
	}
}

// The sample module has a name of its own, or else renaming this project would rewrite the test.
func TestNamesThatAreNoPackagesStay(t *testing.T) {
	root := t.TempDir()
	write(t, root, "go.mod", "module sample\n")
	write(t, root, "codec/x.go", `package codec

import "sample/codec/md5"

const root, log, part = "sample", "sample/catalog", "sample/codec.Decode"
`)
	write(t, root, "codec/md5/x.go", "package md5\n")
	if err := rename(root, "example.org/team/sample"); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join(root, "codec", "x.go"))
	if err != nil {
		t.Fatal(err)
	}
	want := `package codec

import "example.org/team/sample/codec/md5"

const root, log, part = "sample", "sample/catalog", "example.org/team/sample/codec.Decode"
`
	if string(got) != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestRejectsPathsThatCannotBeFetched(t *testing.T) {
	for _, path := range []string{"", "sqsgate", "example.org", "https://example.org/sqsgate", "example.org/a b", "example.org//x"} {
		if err := rename(t.TempDir(), path); err == nil || !strings.Contains(err.Error(), "example.org/team/sqsgate") {
			t.Errorf("%q: %v", path, err)
		}
	}
}

// copied returns a copy of the module in from, without build output.
func copied(t *testing.T, from string) string {
	t.Helper()
	root := t.TempDir()
	err := filepath.WalkDir(from, func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, file)
		if err != nil {
			return err
		}
		switch name := entry.Name(); {
		case entry.IsDir() && (name == ".git" || name == ".tools" || name == "bin" || name == "node_modules"):
			return filepath.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		write(t, root, rel, string(text))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func write(t *testing.T, root, name, text string) {
	t.Helper()
	file := filepath.Join(root, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
