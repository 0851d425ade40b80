package config

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"
)

// Forms returns the parser options with which flags, variables and the file accept values as people
// type them: durations with days or words, on and off, and the forms that a field's form tag names.
//
//	form:"choice"   any letter case, and a dash for an underscore
//	form:"address"  a bare port means that port on 127.0.0.1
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
	switch ctx.Value.Tag.Get("form") {
	case "choice":
		if s = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(s)), "-", "_"); s == "warning" {
			s = "warn"
		}
	case "address":
		if s = strings.TrimSpace(s); s != "" && strings.Trim(s, "0123456789") == "" {
			s = "127.0.0.1:" + s
		}
	}
	target.SetString(s)
	return nil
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
	d, err := parseDuration(s)
	target.SetInt(int64(d))
	return err
}

// parseDuration reads Go's durations, and also days, weeks, spaces and units written as words.
func parseDuration(text string) (time.Duration, error) {
	rest := strings.Join(strings.Fields(text), " ")
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	if matches(`^[0-9]+(\.[0-9]+)?$`, rest) {
		return 0, fmt.Errorf("the duration %q needs a unit: write %ss for seconds, or use ms, m, h or d", rest, rest)
	}
	term := regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?) ?([A-Za-z]+) ?`)
	var total float64
	for {
		m := term.FindStringSubmatch(rest)
		if m == nil || durationUnit(m[2]) == 0 {
			return 0, fmt.Errorf("%q is not a duration: write it like 500ms, 10s, 1h30m or 4d", text)
		}
		n, _ := strconv.ParseFloat(m[1], 64) // too many digits give +Inf, which is rejected below
		if total += n * float64(durationUnit(m[2])); total >= math.MaxInt64 {
			return 0, fmt.Errorf("the duration %q is too long", text)
		}
		if rest = rest[len(m[0]):]; rest == "" {
			return time.Duration(math.Round(total)), nil
		}
	}
}

// durationUnit returns 0 for an unknown unit, and for M, which may mean minutes or months.
func durationUnit(unit string) time.Duration {
	if unit == "M" {
		return 0
	}
	switch strings.ToLower(unit) {
	case "ms", "millis", "millisecond", "milliseconds":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return 24 * time.Hour
	case "w", "week", "weeks":
		return 7 * 24 * time.Hour
	}
	return 0
}
