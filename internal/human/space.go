package human

import (
	"regexp"
	"strings"
	"unicode"
)

var misplacedSpace = regexp.MustCompile(`(?:^|[\w-]:)([^\P{Zs} ]|[\x{200B}\x{FEFF}])`)

// MisplacedSpace returns the first special space, such as a non-breaking one, that begins a text or follows what looks
// like a key and its colon. In unquoted YAML, such a space looks like a separator, but is part of the text.
func MisplacedSpace(text string) (space rune, found bool) {
	match := misplacedSpace.FindStringSubmatch(text)
	if match == nil {
		return 0, false
	}
	return []rune(match[1])[0], true
}

// NeedsQuotes reports whether a text needs double quotes in YAML, although the encoder would write it without. That is
// so for a block that starts with a tab or an empty line, for the merge key, and for a text with a [MisplacedSpace].
func NeedsQuotes(text string) bool {
	startsWithSpace := strings.IndexFunc(text, unicode.IsSpace) == 0
	return startsWithSpace || text == "<<" || misplacedSpace.MatchString(text)
}
