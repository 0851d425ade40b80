package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Every path that the developer pages name exists. A placeholder such as <name> matches anything.
func TestPaths(t *testing.T) {
	path := regexp.MustCompile("`([\\w.<>*-]+/[\\w./<>*-]*)`")
	placeholder := regexp.MustCompile(`<[a-z]+>`)
	minPaths := map[string]int{"../CONTRIBUTING.md": 20, "../ARCHITECTURE.md": 20, "../TESTING.md": 15}

	for page, least := range minPaths {
		matches := path.FindAllStringSubmatch(read(t, page), -1)
		if len(matches) < least {
			t.Errorf("%s names only %d paths", page, len(matches))
		}
		for _, match := range matches {
			name := match[1]
			if name == "testing/synctest" {
				continue
			}
			files, err := filepath.Glob(filepath.Join(root, filepath.FromSlash(placeholder.ReplaceAllString(name, "*"))))
			if err != nil || len(files) == 0 {
				t.Errorf("%s names %s, which does not exist (%v)", page, name, err)
			}
		}
	}
}

// The example for contributors is a test that runs.
func TestExampleTestExists(t *testing.T) {
	const file = "../gateway/internal/suite/sqs/visibility_test.go"
	example := regexp.MustCompile(`(?ms)^func Test.*?^}$`).FindString(read(t, "../CONTRIBUTING.md"))

	if example == "" || !strings.Contains(read(t, file), example) {
		t.Errorf("%s lacks the example of CONTRIBUTING.md: %q", file, example)
	}
}

// Every symbol that the code walk names is declared in the file that it links to.
func TestCodeWalk(t *testing.T) {
	links := regexp.MustCompile("\\[`([\\w.]+)`\\]\\(([^)]+\\.go)\\)").FindAllStringSubmatch(read(t, "../ARCHITECTURE.md"), -1)
	if len(links) < 50 {
		t.Errorf("ARCHITECTURE.md links only %d symbols", len(links))
	}
	for _, link := range links {
		if symbol, file := link[1], link[2]; !declarations(t, filepath.Join(root, file))[symbol] {
			t.Errorf("ARCHITECTURE.md: %s is not declared in %s", symbol, file)
		}
	}
}

// declarations returns the functions, types and methods of a file, the methods as "Type.method".
func declarations(t *testing.T, file string) map[string]bool {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), filepath.FromSlash(file), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Error(err)
		return nil
	}
	names := map[string]bool{}
	ast.Inspect(parsed, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.TypeSpec:
			names[node.Name.Name] = true
		case *ast.FuncDecl:
			name := node.Name.Name
			if node.Recv != nil {
				name = strings.TrimPrefix(types.ExprString(node.Recv.List[0].Type), "*") + "." + name
			}
			names[name] = true
			return false
		}
		return true
	})
	return names
}
