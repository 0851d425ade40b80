package human

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ParseDuration reads Go's durations, and also days, weeks, spaces and units written as words.
func ParseDuration(text string) (time.Duration, error) {
	rest := strings.Join(strings.Fields(text), " ")
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	if regexp.MustCompile(`^[0-9]+(\.[0-9]+)?$`).MatchString(rest) {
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
		total += n * float64(durationUnit(m[2]))
		if total >= math.MaxInt64 {
			return 0, fmt.Errorf("the duration %q is too long", text)
		}
		rest = rest[len(m[0]):]
		if rest == "" {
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
