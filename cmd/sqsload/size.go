package main

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// size is a number of bytes on the command line: 1024, 1KiB, 256k, 1M.
type size int

// sizes is one size or a range: 1KiB, 100B..64KiB.
type sizes struct{ minBytes, maxBytes int }

// UnmarshalText reads sizes.
func (s *sizes) UnmarshalText(text []byte) error {
	first, last, two := strings.Cut(string(text), "..")
	if !two {
		last = first
	}
	var minBytes, maxBytes size
	if err := errors.Join(minBytes.UnmarshalText([]byte(first)), maxBytes.UnmarshalText([]byte(last))); err != nil {
		return err
	}
	if minBytes > maxBytes {
		return fmt.Errorf("%q: the minimum must come first", text)
	}
	*s = sizes{int(minBytes), int(maxBytes)}
	return nil
}

// instance parses I/N. It returns zeros for an empty text, which means a single process.
func instance(text string) (i, n int, err error) {
	if text == "" {
		return 0, 0, nil
	}
	first, last, _ := strings.Cut(text, "/")
	i, err = strconv.Atoi(first)
	if err == nil {
		n, err = strconv.Atoi(last)
	}
	inRange := i >= 1 && i <= n
	if err != nil || !inRange {
		return 0, 0, fmt.Errorf("--instance %q: want I/N, like 1/3", text)
	}
	return i, n, nil
}

// UnmarshalText reads a size.
func (s *size) UnmarshalText(text []byte) error {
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
	*s = size(n * unit)
	return nil
}
