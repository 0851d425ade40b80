package archtest

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// These types are already too large to read as a whole. Give a new feature a type of its own, and lower a ceiling when
// you remove methods.
func TestLargestTypesDoNotGrow(t *testing.T) {
	files := goFiles(t, thisModule)
	for _, large := range []struct {
		pkg, name string
		ceiling   int
	}{
		{"consumer/lease", "Machine", 311},
		{"gateway/broker", "Broker", 172},
		{"gateway", "Server", 134},
	} {
		method := regexp.MustCompile(`(?m)^func \((\w+ )?\*?` + large.name + `\) `)
		count := 0
		for _, f := range files {
			if path.Dir(f.path) == large.pkg && !strings.HasSuffix(f.path, "_test.go") {
				count += len(method.FindAll(f.raw, -1))
			}
		}

		if count == 0 || count > large.ceiling {
			t.Errorf("%s in %s has %d methods, want 1 to %d", large.name, large.pkg, count, large.ceiling)
		}
	}
}
