package human

import (
	"maps"
	"slices"
	"strings"
)

// Keys lists the keys of m in order, separated by commas.
func Keys(m map[string]string) string {
	return strings.Join(slices.Sorted(maps.Keys(m)), ",")
}
