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
	"strings"
	"testing"
)

// Without a profile, topicd is more lenient than any YDB cluster, so a test must not get that server by accident.
// internal/testing/testserver sets a profile, and is the only place where tests start the server. The tests inside package
// topicd do not import that package, so the rule does not apply to them.
func TestTopicServersHaveAProfile(t *testing.T) {
	for _, f := range testFiles(t) {
		for _, at := range f.serverStarts() {
			t.Errorf("%s: call testserver.Start", at)
		}
	}
}

func TestRulesForTestsCoverTheGatewayHarness(t *testing.T) {
	if !slices.ContainsFunc(testFiles(t), func(f testFile) bool { return f.path == gatewayHarness+"/stack.go" }) {
		t.Errorf("the test files do not include %s/stack.go", gatewayHarness)
	}
}

func TestProfileRuleBites(t *testing.T) {
	for _, tc := range []struct {
		path, alias, call string
		want              int
	}{
		{"x_test.go", "", "topicd.New(topicd.Options{FS: fs})", 1},
		{"x_test.go", "", "topicd.New(options)", 1},
		{"x_test.go", "server", "server.New(server.Options{})", 1},
		{"x_test.go", "", "topicd.New(topicd.Options{FS: fs, Profile: profile})", 1},
		{"x_test.go", "", "testserver.Open(topicd.Options{})", 1},
		{exampleStack, "", "testserver.Open(topicd.Options{})", 0},
		{"x_test.go", "", "testserver.Start(t, topicd.Options{})", 0},
		{"x_test.go", "", "topicd.NewControl()", 0},
	} {
		text := "package p\nimport " + tc.alias + strconv.Quote(module+"/topicd") + "\nvar _ = " + tc.call
		if got := parseTestFile(t, tc.path, text).serverStarts(); len(got) != tc.want {
			t.Errorf("%s in %s: found %v, want %d", tc.call, tc.path, got, tc.want)
		}
	}
}

func TestSharedChecksHaveNoCopies(t *testing.T) {
	for _, f := range testFiles(t) {
		for _, at := range f.copiedChecks() {
			t.Errorf("%s: use Must or Eventually of internal/testing/testcheck", at)
		}
	}
}

func TestCopyRuleBites(t *testing.T) {
	for code, want := range map[string]int{
		`func ok(t *testing.T, err error) { t.Helper(); if err != nil { t.Fatal(err) } }`:                  1,
		`func (s *stack) check(e error) { if e != nil { s.t.Fatalf("%v", e) } }`:                           1,
		`var must = func(err error) { if err != nil { t.Fatal(err) } }`:                                    1,
		`func until(done func() bool) { for !done() { if time.Now().After(end) { t.Fatal("late") } } }`:    1,
		`func (s *stack) await(try func() error) { for range n { if try() == nil { return }; <-tick.C } }`: 1,
		`func eventuallyReady() {}`: 1,
		`func closeAll(t *testing.T) { if err := c.Close(); err != nil { t.Fatal(err) } }`: 0,
		`func check(err error) { if err != nil { panic(err) } }`:                           0,
		`func repeat(call func() error) { for range n { _ = call() } }`:                    0,
	} {
		if got := parseTestFile(t, "x_test.go", "package p\n"+code).copiedChecks(); len(got) != want {
			t.Errorf("%s: found %v, want %d", code, got, want)
		}
	}
}

// exampleStack is the only file that may call testserver.Open. It serves examples, which have no testing.TB.
const exampleStack = "topicclient/example_test.go"

// testFile is the syntax of a test file.
type testFile struct {
	path      string
	positions *token.FileSet
	syntax    *ast.File
}

// parsedTestFiles keeps the result of testFiles, because parsing takes a second. No test of this package is parallel.
var parsedTestFiles []testFile

func testFiles(t *testing.T) []testFile {
	t.Helper()
	if parsedTestFiles == nil {
		parsedTestFiles = parseTestFiles(t)
	}
	return parsedTestFiles
}

func parseTestFiles(t *testing.T) (all []testFile) {
	t.Helper()
	root := moduleRoot(t)
	for _, s := range tree(t) {
		if !s.test {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, s.path))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, parseTestFile(t, s.path, string(text)))
	}
	return all
}

func parseTestFile(t *testing.T, name, text string) testFile {
	t.Helper()
	positions := token.NewFileSet()
	syntax, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return testFile{name, positions, syntax}
}

// serverStarts returns the places that start a topic server without testserver.Start.
func (f testFile) serverStarts() (found []token.Position) {
	server := importName(f.syntax, module+"/topicd")
	harness := importName(f.syntax, module+"/internal/testing/testserver")
	for node := range ast.Preorder(f.syntax) {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		direct := isIdentifier(selector.X, server) && selector.Sel.Name == "New"
		opened := isIdentifier(selector.X, harness) && selector.Sel.Name == "Open" && f.path != exampleStack
		if direct || opened {
			found = append(found, f.positions.Position(selector.Pos()))
		}
	}
	return found
}

// copiedChecks returns the functions that do the job of testcheck.Must or testcheck.Eventually.
func (f testFile) copiedChecks() (found []token.Position) {
	for node := range ast.Preorder(f.syntax) {
		copied := false
		switch function := node.(type) {
		case *ast.FuncDecl:
			copied = strings.HasPrefix(function.Name.Name, "eventually") || copiesCheck(function.Type, function.Body)
		case *ast.FuncLit:
			copied = copiesCheck(function.Type, function.Body)
		}
		if copied {
			found = append(found, f.positions.Position(node.Pos()))
		}
	}
	return found
}

func copiesCheck(signature *ast.FuncType, body *ast.BlockStmt) bool {
	if body == nil {
		return false
	}
	for _, parameter := range signature.Params.List {
		for _, name := range parameter.Names {
			if isIdentifier(parameter.Type, "error") && onlyFailsOn(body, name.Name) {
				return true
			}
			if isCondition(parameter.Type) && polls(body, name.Name) {
				return true
			}
		}
	}
	return false
}

// onlyFailsOn reports whether a body does nothing but end the test if the named error is not nil.
func onlyFailsOn(body *ast.BlockStmt, name string) bool {
	statements := slices.DeleteFunc(slices.Clone(body.List), func(s ast.Stmt) bool {
		_, simple := s.(*ast.ExprStmt)
		return simple && selects(s, "Helper")
	})
	if len(statements) != 1 {
		return false
	}
	branch, ok := statements[0].(*ast.IfStmt)
	if !ok || branch.Init != nil || branch.Else != nil {
		return false
	}
	condition, ok := branch.Cond.(*ast.BinaryExpr)
	if !ok || condition.Op != token.NEQ {
		return false
	}
	return isIdentifier(condition.X, name) && isIdentifier(condition.Y, "nil") && selects(branch.Body, "Fatal", "Fatalf")
}

// isCondition reports whether a type is func() bool or func() error.
func isCondition(e ast.Expr) bool {
	function, ok := e.(*ast.FuncType)
	if !ok || function.Params.NumFields() != 0 || function.Results.NumFields() != 1 {
		return false
	}
	result := function.Results.List[0].Type
	return isIdentifier(result, "bool") || isIdentifier(result, "error")
}

// polls reports whether a body has a loop that calls the named function and uses a clock or a timer.
func polls(body *ast.BlockStmt, name string) bool {
	for node := range ast.Preorder(body) {
		switch node.(type) {
		case *ast.ForStmt, *ast.RangeStmt:
			if calls(node, name) && selects(node, "After", "C", "Now", "Since", "Sleep", "Tick") {
				return true
			}
		}
	}
	return false
}

func calls(within ast.Node, name string) bool {
	for node := range ast.Preorder(within) {
		if call, ok := node.(*ast.CallExpr); ok && isIdentifier(call.Fun, name) {
			return true
		}
	}
	return false
}

// selects reports whether a node contains a selector with one of the names.
func selects(within ast.Node, names ...string) bool {
	for node := range ast.Preorder(within) {
		if selector, ok := node.(*ast.SelectorExpr); ok && slices.Contains(names, selector.Sel.Name) {
			return true
		}
	}
	return false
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

func isIdentifier(e ast.Expr, name string) bool {
	identifier, ok := e.(*ast.Ident)
	return ok && identifier.Name == name
}
