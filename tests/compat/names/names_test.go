package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"sqsgate/internal/testcheck"
)

// The archive holds a module, and begins with the names that it exports.
func TestExportedNames(t *testing.T) {
	module, err := txtar.ParseFile("testdata/module.txtar")
	testcheck.Must(t, err)
	dir := t.TempDir()
	testcheck.Must(t, txtar.Write(module, dir))

	got, err := exportedNames(t.Context(), dir)
	testcheck.Must(t, err)

	if diff := cmp.Diff(strings.Fields(string(module.Comment)), got); diff != "" {
		t.Errorf("names (-want +got):\n%s", diff)
	}
}

func TestCheck(t *testing.T) {
	for _, c := range []struct{ name, added, allowed, want string }{
		{"no change", "", "# A comment.\n\n", ""},
		{"listed", "p.New", "p.New The broker calls it.\n", ""},
		{"not listed", "p.New", "", "new exported name: p.New;"},
		{"member of a listed type", "p.New p.New.Field", "p.New A reason.", "new exported name: p.New.Field;"},
		{"no reason", "p.New", "# A comment.\np.New \n", "list:2: p.New has no reason;"},
		{"removed", "", "p.New A reason.", "list:1: p.New is not an exported name"},
		{"released", "", "p.Old A reason.", "list:1: p.Old is already released;"},
		{"twice", "p.New", "p.New A reason.\np.New Another.", "list:2: p.New is listed twice;"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := check(strings.Fields("p p.Old "+c.added), []string{"p", "p.Old"}, "list", c.allowed)

			if c.want == "" {
				testcheck.Must(t, err)
				return
			}
			if err == nil || !strings.HasPrefix(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got %v, want one problem that begins with %q", err, c.want)
			}
		})
	}
}
