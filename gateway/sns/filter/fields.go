package filter

import (
	"maps"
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

// Tally holds the fields that a changing set of policies tests in a body. It ignores other policies, and nil. The zero
// value is empty. It is not safe for concurrent use.
type Tally struct {
	uses   map[string]fieldUse // by path
	fields *Fields
	stale  bool // fields may differ from uses
}

// fieldUse counts the terms that test a field, and those of them that have {"exists": false}.
type fieldUse struct{ terms, absent int }

func (u fieldUse) field(path string) field {
	return field{path: path, absent: u.absent > 0, sorted: u.terms >= sortedTerms}
}

// Add adds a policy.
func (t *Tally) Add(p *Policy) { t.count(p, 1) }

// Remove removes a policy that was added.
func (t *Tally) Remove(p *Policy) { t.count(p, -1) }

func (t *Tally) count(p *Policy, delta int) {
	if p == nil || p.scope != Body {
		return
	}
	if t.uses == nil {
		t.uses = make(map[string]fieldUse)
	}

	for _, term := range p.terms {
		use := t.uses[term.path]
		use.terms += delta
		if term.absent {
			use.absent += delta
		}
		t.uses[term.path] = use
		if use.terms == 0 {
			delete(t.uses, term.path)
		}
	}
	t.stale = true
}

// Fields returns the fields of the policies, or nil if there are none. Documents refer to their fields, so it returns
// the same value while they are unchanged.
func (t *Tally) Fields() *Fields {
	if !t.stale {
		return t.fields
	}
	t.stale = false
	if len(t.uses) == 0 {
		t.fields = nil
		return nil
	}

	all := new(Fields)
	for i, path := range slices.Sorted(maps.Keys(t.uses)) {
		all.list = append(all.list, t.uses[path].field(path))
		if all.list[i].absent {
			all.absent = append(all.absent, int32(i))
		}
	}
	if t.fields == nil || !slices.Equal(all.list, t.fields.list) {
		t.fields = all
	}
	return t.fields
}

// fieldsOf returns the fields that the policies test in a body, or nil if there are none.
func fieldsOf(policies []*Policy) *Fields {
	var all Tally
	for _, p := range policies {
		all.Add(p)
	}
	return all.Fields()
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
