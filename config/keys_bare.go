package config

import (
	"fmt"
	"slices"

	"sqsgate/gateway/api"
)

// rejectBare returns an error for an item of a key's list that looks like a name, but would grant every name that begins
// with it. The item is harmless beside the same prefix with its mark. One with which no name begins grants nothing, and
// gets a warning.
func rejectBare(list string, rules []string, beginsName func(string) bool) error {
	for _, rule := range rules {
		if !api.NameRule(rule).IsBare() || !beginsName(rule) || slices.Contains(rules, rule+api.PrefixMark) {
			continue
		}

		shown := shownField(rule)
		return fmt.Errorf("%s has %q, which could be a name or a prefix: write %q for only that name, or %q for every name that begins with it",
			list, shown, api.ExactMark+shown, shown+api.PrefixMark)
	}
	return nil
}
