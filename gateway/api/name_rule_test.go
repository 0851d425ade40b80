package api

import (
	"slices"
	"testing"
)

func TestNameRules(t *testing.T) {
	t.Parallel()
	names := []string{"t", "t1", "t1@a", "t1-a", "t10"}
	for rule, want := range map[NameRule]struct {
		covered []string
		bare    bool
	}{
		"=t1":  {covered: []string{"t1", "t1@a"}},
		"t1*":  {covered: names[1:]},
		"t1":   {covered: names[1:], bare: true},
		"t1-":  {covered: []string{"t1-a"}},
		"t1-*": {covered: []string{"t1-a"}},
		"t1@":  {covered: []string{"t1@a"}},
		"*":    {},
		"**":   {},
		"t1**": {},
		"=t1*": {},
		"=":    {},
	} {
		covered := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !rule.Covers(name) })
		if !slices.Equal(covered, want.covered) || rule.IsBare() != want.bare {
			t.Errorf("%s covers %q and is bare: %t, want %+v", rule, covered, rule.IsBare(), want)
		}
	}
}
