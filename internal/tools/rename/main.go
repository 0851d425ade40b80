package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: make rename-module MODULE=example.org/team/sqsgate")
		os.Exit(2)
	}
	if err := rename(".", os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "rename:", err)
		os.Exit(1)
	}
}

// fetchable matches a module path that the go command can fetch: a host name with a dot,
// followed by a path.
var fetchable = regexp.MustCompile(`^[a-z0-9-]+(\.[a-z0-9-]+)+(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)+$`)

// rename changes the path of the module in the directory root.
func rename(root, to string) error {
	if !fetchable.MatchString(to) {
		return fmt.Errorf("%q is not a fetchable module path: it must begin with a host, as in example.org/team/sqsgate", to)
	}
	mod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return err
	}
	line := regexp.MustCompile(`(?m)^module (\S+)$`).FindSubmatch(mod)
	if line == nil {
		return errors.New("go.mod has no module line")
	}
	old := regexp.QuoteMeta(string(line[1]))
	packages := regexp.MustCompile(`"` + old + `/([A-Za-z0-9_/-]+)`)
	// In go.mod and the linter's configuration the path is not quoted.
	settings := regexp.MustCompile(`(?m)(^module |^replace |^require |^\t|prefix\(|module-path: )` + old + `([ )}]|$)`)

	return filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			switch entry.Name() {
			case ".git", ".tools", "bin", "node_modules":
				return filepath.SkipDir
			}
			return nil
		}
		var change func(string) string
		switch name := entry.Name(); {
		case strings.HasSuffix(name, ".go"), strings.HasSuffix(name, ".md"):
			change = func(text string) string {
				return packages.ReplaceAllStringFunc(text, func(found string) string {
					dir := packages.FindStringSubmatch(found)[1]
					if _, err := os.Stat(filepath.Join(root, dir)); err != nil {
						return found // a name, not a package
					}
					return `"` + to + "/" + dir
				})
			}
		case name == "go.mod", name == ".golangci.yml":
			change = func(text string) string { return settings.ReplaceAllString(text, "${1}"+to+"${2}") }
		default:
			return nil
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		changed := change(string(text))
		if changed == string(text) {
			return nil
		}
		return os.WriteFile(file, []byte(changed), 0o644)
	})
}
