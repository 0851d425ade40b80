package filter

import (
	"slices"
	"sort"
	"strings"
)

// Fields is the set of fields that one or more policies test.
type Fields struct {
	list   []field // sorted by path
	absent []int32 // the indexes of the fields that are tested with {"exists": false}
}

type field struct {
	path   string // each key is followed by a period
	absent bool   // a term has {"exists": false}
	sorted bool   // so many terms test the field that sorting its values pays
}

// sortedTerms is the number of terms from which a field's values are sorted.
const sortedTerms = 16

// FieldsOf returns the fields that the policies test in a body, or nil if there are none. It ignores nil policies.
func FieldsOf(policies []*Policy) *Fields {
	var terms []*term
	for _, p := range policies {
		if p != nil && p.scope == Body {
			terms = append(terms, p.terms...)
		}
	}
	if len(terms) == 0 {
		return nil
	}
	sortByPath(terms)
	return newFields(terms)
}

func sortByPath(terms []*term) {
	slices.SortFunc(terms, func(a, b *term) int { return strings.Compare(a.path, b.path) })
}

// newFields returns the fields of terms that are sorted by path.
func newFields(terms []*term) *Fields {
	all := new(Fields)
	for len(terms) > 0 {
		f := field{path: terms[0].path}
		n := 0
		for ; n < len(terms) && terms[n].path == f.path; n++ {
			f.absent = f.absent || terms[n].absent
		}
		f.sorted = n >= sortedTerms
		terms = terms[n:]

		if f.absent {
			all.absent = append(all.absent, int32(len(all.list)))
		}
		all.list = append(all.list, f)
	}
	return all
}

// Equal reports whether two sets read the same documents. Either may be nil.
func (f *Fields) Equal(other *Fields) bool {
	if f == nil || other == nil {
		return f == other
	}
	return slices.Equal(f.list, other.list)
}

// find returns the index of a term's field, or false if the set lacks what the term needs.
func (f *Fields) find(t *term) (int32, bool) {
	i, found := slices.BinarySearchFunc(f.list, t.path, func(f field, path string) int { return strings.Compare(f.path, path) })
	return int32(i), found && (f.list[i].absent || !t.absent)
}

// candidates are the fields whose paths start with the JSON path that is being read.
type candidates struct {
	fields []field
	first  int32 // the index of fields[0] in the whole set
	depth  int   // the length of the path that the fields share
}

// key narrows the candidates to those under a JSON key. Its cost does not depend on the length of the path so far.
func (c candidates) key(name string) candidates {
	from := sort.Search(len(c.fields), func(i int) bool { return compareKey(c.fields[i].path[c.depth:], name) >= 0 })
	rest := c.fields[from:]
	n := sort.Search(len(rest), func(i int) bool { return compareKey(rest[i].path[c.depth:], name) > 0 })
	return candidates{fields: rest[:n], first: c.first + int32(from), depth: c.depth + len(name) + 1}
}

// compareKey returns 0 if a path starts with a key and a period, and otherwise on which side of such paths it sorts.
func compareKey(path, key string) int {
	for i := range min(len(path), len(key)) {
		if path[i] != key[i] {
			return int(path[i]) - int(key[i])
		}
	}
	if len(path) <= len(key) {
		return -1
	}
	return int(path[len(key)]) - '.'
}

// isField reports whether the current JSON path is itself a field, which is then the first candidate.
func (c candidates) isField() bool { return len(c.fields) > 0 && len(c.fields[0].path) == c.depth }
