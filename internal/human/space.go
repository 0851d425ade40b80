package human

import "unicode"

// IsSpecialSpace reports whether r looks like a space but is not U+0020, as the non-breaking space does.
func IsSpecialSpace(r rune) bool {
	return r != ' ' && unicode.Is(unicode.Zs, r)
}
