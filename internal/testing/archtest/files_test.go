package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const maxLines = 600

func TestFileLength(t *testing.T) {
	for _, s := range tree(t) {
		if !s.generated && s.lines > maxLines {
			t.Errorf("%s has %d lines, more than %d", s.path, s.lines, maxLines)
		}
	}
}

// maxFiles limits the Go files of a folder, including its tests.
const maxFiles = 100

// largeFolders may exceed maxFiles, for the given reasons.
var largeFolders = map[string]string{
	"consumer": "its parts and its simulation share the private state of the partition loop, which a split would export",
	"topicd":   "each call of the Topic API has a file, and the calls and their tests share the server's private state",
	"e2e":      "its tests share the built binary and the fixtures that start each kind of deployment",
}

func TestFolderSize(t *testing.T) {
	files := map[string]int{}
	for _, f := range goFiles(t, withNestedModules) {
		files[path.Dir(f.path)]++
	}

	for _, breach := range sizeBreaches(files, largeFolders) {
		t.Error(breach)
	}
}

func TestFolderSizeRuleBites(t *testing.T) {
	files := map[string]int{"full": 100, "over": 101, "large": 101, "large/child": 101, "shrunk": 100}
	exceptions := map[string]string{"large": "a reason", "shrunk": "a reason"}

	want := []string{
		"large/child has 101 Go files, more than 100; move a subject into a package of its own",
		"over has 101 Go files, more than 100; move a subject into a package of its own",
		"shrunk has only 100 Go files; remove it from largeFolders",
	}
	if got := sizeBreaches(files, exceptions); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

// sizeBreaches reports the folders that have too many files, and the exceptions that are no longer needed.
func sizeBreaches(files map[string]int, exceptions map[string]string) (found []string) {
	for folder, n := range files {
		if n > maxFiles && exceptions[folder] == "" {
			found = append(found, fmt.Sprintf("%s has %d Go files, more than %d; move a subject into a package of its own", folder, n, maxFiles))
		}
	}

	for folder := range exceptions {
		if files[folder] <= maxFiles {
			found = append(found, fmt.Sprintf("%s has only %d Go files; remove it from largeFolders", folder, files[folder]))
		}
	}

	slices.Sort(found)
	return found
}

// maxMethods limits the methods that are declared on one type of the catalog. Each client of its log is a type of its own.
const maxMethods = 100

func TestCatalogTypeSize(t *testing.T) {
	for name, n := range countMethods(t, goFiles(t, thisModule)) {
		folder := strings.TrimSuffix(name, path.Ext(name))
		if within(folder, "gateway/catalog") && n > maxMethods {
			t.Errorf("%s has %d methods, more than %d; move a subject into a type of its own", name, n, maxMethods)
		}
	}
}

func TestMethodsAreCountedAcrossFiles(t *testing.T) {
	got := countMethods(t, []goFile{
		{path: "a/one.go", raw: []byte("package a; func (t *T) a() {}; func (T) b() {}; func f() {}")},
		{path: "a/other.go", raw: []byte("package a; func (t T) c() {}; func (g *G[K, V]) a() {}")},
		{path: "a/one_test.go", raw: []byte("package a; func (t T) d() {}")},
		{path: "b/one.go", raw: []byte("package b; func (t T) a() {}")},
	})
	if want := map[string]int{"a.T": 3, "a.G": 1, "b.T": 1}; !maps.Equal(got, want) {
		t.Errorf("counted %v, want %v", got, want)
	}
}

// countMethods counts the methods outside tests, by "folder.Type".
func countMethods(t *testing.T, files []goFile) map[string]int {
	t.Helper()
	methods := map[string]int{}
	for _, f := range files {
		if strings.HasSuffix(f.path, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), f.path, f.raw, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range parsed.Decls {
			if method, ok := decl.(*ast.FuncDecl); ok && method.Recv != nil {
				receiver, _, _ := strings.Cut(types.ExprString(method.Recv.List[0].Type), "[")
				methods[path.Dir(f.path)+"."+strings.TrimPrefix(receiver, "*")]++
			}
		}
	}
	return methods
}

func TestEveryPackageHasDoc(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range tree(t) {
		has := path.Base(s.path) == "doc.go" && s.doc != ""
		documented[s.pkg] = documented[s.pkg] || has
	}
	for pkg, ok := range documented {
		if !ok {
			t.Errorf("%s has no doc.go with a package comment", pkg)
		}
	}
}

// A package is named for a concept, not with one of these generic words.
func TestPackageNames(t *testing.T) {
	empty := []string{"common", "helper", "helpers", "misc", "model", "models", "types", "util", "utils"}
	for _, s := range tree(t) {
		if slices.Contains(empty, path.Base(s.pkg)) {
			t.Errorf("%s: %s says nothing", s.path, path.Base(s.pkg))
		}
	}
}
