package wire

import (
	"slices"

	"sqsgate/gateway/api"
)

// field describes a request field for both protocols: its destination and its names.
type field struct {
	to   any      // *string, *api.Int, *[]string or *map[string]string
	json []string // JSON member names; the first is the documented one
	form []string // Query parameter names; nil means the same as json
}

func one(name string, to any) field { return field{to: to, json: []string{name}} }

// many describes a list or a map, whose Query parameters have their own names.
func many(name string, to any, form ...string) field {
	return field{to: to, json: []string{name}, form: append(form, name)}
}

// fields decodes the listed fields of a request and skips all others.
func (in *Input) fields(list ...field) error {
	if !in.json {
		for _, f := range list {
			if err := in.form.field(f); err != nil {
				return err
			}
		}
		return nil
	}
	return in.members(func(p *parser, name []byte) error {
		for _, f := range list {
			if slices.Contains(f.json, string(name)) {
				return p.field(f)
			}
		}
		return p.skip()
	})
}

func (f *form) field(want field) (err error) {
	names := want.form
	if names == nil {
		names = want.json
	}
	switch to := want.to.(type) {
	case *string:
		*to = f.Get(names[0])
	case *api.Int:
		err = f.Int(to, names[0])
	case *[]string:
		*to, err = f.Strings(names...)
	case *map[string]string:
		*to, err = f.Map(names...)
	}
	return err
}

func (p *parser) field(want field) error {
	switch to := want.to.(type) {
	case *string:
		return p.string(to)
	case *api.Int:
		return p.int(to)
	case *[]string:
		return p.strings(to)
	case *map[string]string:
		return p.stringMap(to)
	}
	return p.skip()
}
