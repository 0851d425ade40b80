package human

import "strings"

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
		if d := distance(strings.ToLower(word), strings.ToLower(name)); d < least {
			closest, least = name, d
		}
	}
	return closest
}

// distance returns the Levenshtein distance of two texts, in bytes.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		replaced := row[0]
		row[0] = i + 1
		for j := range len(b) {
			if a[i] != b[j] {
				replaced++
			}
			above := row[j+1]
			row[j+1] = min(replaced, above+1, row[j]+1)
			replaced = above
		}
	}
	return row[len(b)]
}
