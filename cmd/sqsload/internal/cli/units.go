package cli

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Size is a number of bytes on the command line: 1024, 1KiB, 256k, 1M.
type Size int

// UnmarshalText reads a size.
func (s *Size) UnmarshalText(text []byte) error {
	number := strings.ToLower(string(text))
	number = strings.TrimSuffix(strings.TrimSuffix(number, "ib"), "b")
	unit := 1
	if rest, ok := strings.CutSuffix(number, "k"); ok {
		number, unit = rest, 1<<10
	} else if rest, ok := strings.CutSuffix(number, "m"); ok {
		number, unit = rest, 1<<20
	}
	n, err := strconv.Atoi(number)
	if err != nil || n < 0 || n > math.MaxInt32/unit {
		return fmt.Errorf("%q is not a size such as 1024, 1KiB or 256k", text)
	}
	*s = Size(n * unit)
	return nil
}

// Milliseconds converts a duration to the unit of latencies in reports.
func Milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
