package yamlalias

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sqsgate/internal/testing/testcheck"
)

func TestCheck(t *testing.T) {
	// Two aliases of this text stand for exactly 1 MiB.
	half := strings.Repeat("x", 1<<19-nodeBytes)

	// The first line has 32 bytes, and each line doubles the one before it.
	doubling := "- &a0 [[]]\n"
	for i := range 100 {
		doubling += fmt.Sprintf("- &a%d [*a%d, *a%[2]d]\n", i+1, i)
	}

	for name, c := range map[string]struct{ text, want string }{
		"large without aliases": {"[" + half + ", " + half + ", " + half + "]", "<nil>"},
		"at the limit":          {"- &a " + half + "\n- *a\n- *a", "<nil>"},
		"above the limit":       {"- &a x" + half + "\n- *a\n- *a", "line 3: the aliases make the file larger than 1 MiB"},
		"as keys":               {"- &a x" + half + "\n- *a : 1\n- *a : 2", "line 3: the aliases make the file larger than 1 MiB"},
		"merged":                {"- &a {k: " + half + "}\n- <<: *a\n- <<: *a", "line 3: the aliases make the file larger than 1 MiB"},
		"nested":                {doubling, "line 15: the aliases make the file larger than 1 MiB"},
		"redefined anchor":      {"- &a x" + half + "\n- &a y\n- [*a, *a]", "<nil>"},
		"cycle":                 {"a: &a\n  b: [*a]", "line 2: an alias is inside the value that it refers to"},
	} {
		var doc yaml.Node
		testcheck.Must(t, yaml.Unmarshal([]byte(c.text), &doc))
		if got := fmt.Sprint(Check(&doc, 1<<20)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
