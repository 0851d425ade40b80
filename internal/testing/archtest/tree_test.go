package archtest

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// module is the path of this module, which may change.
var module = strings.TrimSuffix(reflect.TypeFor[source]().PkgPath(), "/internal/testing/archtest")

// gatewayHarness is the package that starts whole gateways for tests. The rules treat its files as test files.
const gatewayHarness = "internal/testing/teststack"

// source is one Go file of the module.
type source struct {
	path      string // relative to the module, slashes
	pkg       string // folder, the import path without the module
	test      bool   // a test file, or a file of gatewayHarness
	generated bool
	lines     int
	imports   []string
	doc       string // package comment
}

// The tests share what they have read. They do not run in parallel, and must not change these values.
var (
	knownTree  []source
	knownFiles = map[scope][]goFile{}
)

// tree reads every Go file of the module.
func tree(t *testing.T) []source {
	t.Helper()
	if knownTree != nil {
		return knownTree
	}

	var all []source
	for _, f := range goFiles(t, thisModule) {
		s, err := read(f.path, f.raw)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	knownTree = all
	return all
}

// goFile is the text of a Go file.
type goFile struct {
	path string // relative to the module, slashes
	raw  []byte
}

// scope says whether folders with their own go.mod are read.
type scope int

const (
	thisModule scope = iota
	withNestedModules
)

func goFiles(t *testing.T, scope scope) []goFile {
	t.Helper()
	if all, known := knownFiles[scope]; known {
		return all
	}

	root := moduleRoot(t)
	var all []goFile
	err := filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		if err != nil || file == root {
			return err
		}
		if d.IsDir() && skipsFolder(file, scope) {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(file, ".go") {
			return nil
		}
		raw, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, file)
		if err != nil {
			return err
		}
		all = append(all, goFile{path: filepath.ToSlash(rel), raw: raw})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	knownFiles[scope] = all
	return all
}

func skipsFolder(dir string, scope scope) bool {
	name := filepath.Base(dir)
	hidden := name[0] == '.' || name[0] == '_'
	if hidden || name == "testdata" || name == "vendor" {
		return true
	}
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil && scope == thisModule
}

func read(name string, raw []byte) (source, error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), name, raw, parser.ImportsOnly|parser.ParseComments)
	if err != nil {
		return source{}, err
	}
	s := source{
		path:      name,
		pkg:       path.Dir(name),
		test:      strings.HasSuffix(name, "_test.go") || within(name, gatewayHarness),
		generated: ast.IsGenerated(parsed),
		lines:     bytes.Count(raw, []byte{'\n'}),
		doc:       parsed.Doc.Text(),
	}
	for _, spec := range parsed.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return source{}, err
		}
		s.imports = append(s.imports, imported)
	}
	return s, nil
}

func moduleRoot(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			t.Fatal("no go.mod above the test")
		}
		dir = parent
	}
}

// within reports whether an import path or folder is p or below it.
func within(name, p string) bool {
	return name == p || strings.HasPrefix(name, p+"/")
}
