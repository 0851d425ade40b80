package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"sqsgate/internal/human"
)

// Forms returns the parser options with which flags, variables and the file accept values as people
// type them: durations with days or words, on and off, and the forms that a field's form tag names.
//
//	form:"choice"   any letter case, and a dash for an underscore
//	form:"address"  a bare port means that port on 127.0.0.1
//	form:"path"     neither ~ nor a variable; the placeholders FILE and DIR imply this form
func Forms() []kong.Option {
	defaults := kong.NewRegistry().RegisterDefaults()
	return []kong.Option{
		kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(decodeDuration)),
		kong.TypeMapper(reflect.TypeFor[string](), kong.MapperFunc(decodeString)),
		kong.TypeMapper(reflect.TypeFor[bool](), switchMapper{defaults.ForType(reflect.TypeFor[bool]())}),
	}
}

func decodeString(ctx *kong.DecodeContext, target reflect.Value) error {
	var s string
	if err := ctx.Scan.PopValueInto("string", &s); err != nil {
		return err
	}
	switch formOf(ctx.Value.Tag) {
	case "path":
		if err := checkPath(s, s); err != nil {
			return err
		}
	case "choice":
		s = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(s)), "-", "_")
		if s == "warning" {
			s = "warn"
		}
		// The parser checks its choices only after the Resolver, which names the value's source.
		if ctx.Value.Enum != "" && !slices.Contains(ctx.Value.EnumSlice(), s) {
			return fmt.Errorf("%q is not one of %s", s, strings.Join(ctx.Value.EnumSlice(), ", "))
		}
	case "address":
		s = strings.TrimSpace(s)
		if s != "" && strings.Trim(s, "0123456789") == "" {
			s = "127.0.0.1:" + s
		}
	}
	target.SetString(s)
	return nil
}

func formOf(tag *kong.Tag) string {
	if placeholder := tag.Get("placeholder"); placeholder == "FILE" || placeholder == "DIR" {
		return "path"
	}
	return tag.Get("form")
}

// switchMapper adds on and off to the parser's booleans.
type switchMapper struct{ kong.Mapper }

func (switchMapper) IsBool() bool { return true }

func (m switchMapper) Decode(ctx *kong.DecodeContext, target reflect.Value) error {
	token := ctx.Scan.Peek()
	if s, _ := token.Value.(string); token.Type == kong.FlagValueToken && (strings.EqualFold(s, "on") || strings.EqualFold(s, "off")) {
		ctx.Scan.Pop()
		target.SetBool(strings.EqualFold(s, "on"))
		return nil
	}
	return m.Mapper.Decode(ctx, target)
}

func decodeDuration(ctx *kong.DecodeContext, target reflect.Value) error {
	var s string
	if err := ctx.Scan.PopValueInto("duration", &s); err != nil {
		return err
	}
	d, err := human.ParseDuration(s)
	target.SetInt(int64(d))
	return err
}
