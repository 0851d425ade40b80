package human

import (
	"strings"

	"github.com/agnivade/levenshtein"
)

// maxTypos is how many inserted, deleted or replaced characters a mistyped name may have.
const maxTypos = 2

// Closest returns the name that word is most likely a mistyping of, or "" if none is similar. It ignores case.
func Closest(word string, names []string) string {
	closest := ""
	least := min(maxTypos, len(word)/2) + 1 // Any short word is within two edits of a short name.
	for _, name := range names {
		if len(word) > len(name)+maxTypos {
			continue
		}
		if d := levenshtein.ComputeDistance(strings.ToLower(word), strings.ToLower(name)); d < least {
			closest, least = name, d
		}
	}
	return closest
}
