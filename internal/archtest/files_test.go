package archtest

import (
	"fmt"
	"path"
	"slices"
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
	"consumer":        "its parts and its simulation share the private state of the partition loop, which a split would export",
	"topicd":          "each call of the Topic API has a file, and the calls and their tests share the server's private state",
	"gateway/catalog": "its operations are methods of the released type Catalog, so they must stay in its package",
	"e2e":             "its tests share the built binary and the fixtures that start each kind of deployment",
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
