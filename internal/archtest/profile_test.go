package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
)

// Without a profile, topicd is more lenient than any YDB cluster, so a test must not get that server by accident.
func TestTopicServersHaveAProfile(t *testing.T) {
	root := moduleRoot(t)
	for _, s := range tree(t) {
		if !s.test || within(s.pkg, "topicd") || !slices.Contains(s.imports, module+"/topicd") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, s.path))
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range serversWithoutProfile(t, s.path, string(text)) {
			t.Errorf("%s: call testserver.New, or pass topicd.New a literal that sets Profile", at)
		}
	}
}

func TestProfileRuleBites(t *testing.T) {
	for _, tc := range []struct {
		alias, call string
		want        int
	}{
		{"", "topicd.New(topicd.Options{FS: fs})", 1},
		{"", "topicd.New(options)", 1},
		{"server", "server.New(server.Options{})", 1},
		{"", "topicd.New(topicd.Options{FS: fs, Profile: profile})", 0},
		{"", "testserver.New(topicd.Options{})", 0},
	} {
		text := "package p\nimport " + tc.alias + strconv.Quote(module+"/topicd") + "\nvar _, _ = " + tc.call
		if got := serversWithoutProfile(t, "x_test.go", text); len(got) != tc.want {
			t.Errorf("%s: found %v, want %d", tc.call, got, tc.want)
		}
	}
}

// serversWithoutProfile returns the positions of the calls of topicd.New whose argument is not a literal that sets Profile.
func serversWithoutProfile(t *testing.T, name, text string) (found []token.Position) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	local := importName(file, module+"/topicd")
	for node := range ast.Preorder(file) {
		call, ok := node.(*ast.CallExpr)
		if !ok || len(call.Args) != 1 {
			continue
		}
		callee, ok := call.Fun.(*ast.SelectorExpr)
		if ok && isIdentifier(callee.X, local) && callee.Sel.Name == "New" && !setsProfile(call.Args[0]) {
			found = append(found, files.Position(call.Pos()))
		}
	}
	return found
}

// importName returns the name under which a file refers to an imported package.
func importName(file *ast.File, imported string) string {
	for _, spec := range file.Imports {
		if spec.Name != nil && spec.Path.Value == strconv.Quote(imported) {
			return spec.Name.Name
		}
	}
	return path.Base(imported)
}

func setsProfile(options ast.Expr) bool {
	literal, ok := options.(*ast.CompositeLit)
	return ok && slices.ContainsFunc(literal.Elts, func(element ast.Expr) bool {
		field, ok := element.(*ast.KeyValueExpr)
		return ok && isIdentifier(field.Key, "Profile")
	})
}

func isIdentifier(e ast.Expr, name string) bool {
	identifier, ok := e.(*ast.Ident)
	return ok && identifier.Name == name
}
