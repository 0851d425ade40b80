package config

import (
	"slices"
	"testing"

	"github.com/alecthomas/kong"
)

// A setting without a group would be missing from docs/configuration.md.
func TestEverySettingHasAGroup(t *testing.T) {
	for _, s := range new(Config).settings() {
		if !slices.ContainsFunc(helpGroups(), func(g kong.Group) bool { return g.Key == s.group }) {
			t.Errorf("%s has the unknown group %q", s.name, s.group)
		}
	}
}
