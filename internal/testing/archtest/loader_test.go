package archtest

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// listedPackage is a package as "go list" describes it.
type listedPackage struct {
	ImportPath, Dir, Export       string
	GoFiles, IgnoredGoFiles, Deps []string
}

// checkedPackage is the syntax of a package without its tests, with its types.
type checkedPackage struct {
	fset  *token.FileSet
	files []*ast.File
	types *types.Package
	info  *types.Info
}

// loader type-checks single packages. It takes their imports from the build cache.
type loader struct {
	root     string
	packages []*listedPackage
	fset     *token.FileSet
	importer types.Importer
}

// newLoader lists the packages that match a pattern, and their dependencies.
func newLoader(t *testing.T, root, pattern string) *loader {
	t.Helper()
	list := exec.CommandContext(t.Context(), "go", "list", "-pgo=off", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles,IgnoredGoFiles,Deps", pattern)
	list.Dir = root
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	l := &loader{root: root, fset: token.NewFileSet()}
	exports := map[string]string{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		p := new(listedPackage)
		if err := decoder.Decode(p); err != nil {
			t.Fatal(err)
		}
		l.packages = append(l.packages, p)
		exports[p.ImportPath] = p.Export
	}
	l.importer = importer.ForCompiler(l.fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	return l
}

// check type-checks a package, including the files that build tags exclude. Those repeat declarations, so errors
// are ignored if there are any such files. The checker still records the types in their functions.
func (l *loader) check(t *testing.T, p *listedPackage) *checkedPackage {
	t.Helper()
	tagged := slices.DeleteFunc(slices.Clone(p.IgnoredGoFiles), func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	c := &checkedPackage{fset: l.fset, info: &types.Info{
		Types:      map[ast.Expr]types.TypeAndValue{},
		Defs:       map[*ast.Ident]types.Object{},
		Uses:       map[*ast.Ident]types.Object{},
		Selections: map[*ast.SelectorExpr]*types.Selection{},
	}}
	for _, name := range slices.Concat(p.GoFiles, tagged) {
		c.files = append(c.files, l.parse(t, filepath.Join(p.Dir, name)))
	}
	// The go command must know that a new file in the folder invalidates a cached result.
	if _, err := os.ReadDir(p.Dir); err != nil {
		t.Fatal(err)
	}
	config := types.Config{Importer: l.importer, Error: func(error) {}}
	var err error
	c.types, err = config.Check(p.ImportPath, l.fset, c.files, c.info)
	if err != nil && len(tagged) == 0 {
		t.Fatal(err)
	}
	return c
}

// parse parses a file, and names it by its path in the module.
func (l *loader) parse(t *testing.T, file string) *ast.File {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	name, err := filepath.Rel(l.root, file)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := parser.ParseFile(l.fset, filepath.ToSlash(name), raw, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}
