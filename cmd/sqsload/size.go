package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"sqsgate/cmd/sqsload/internal/cli"
)

// sizes is one size or a range: 1KiB, 100B..64KiB.
type sizes struct{ minBytes, maxBytes int }

// UnmarshalText reads sizes.
func (s *sizes) UnmarshalText(text []byte) error {
	first, last, two := strings.Cut(string(text), "..")
	if !two {
		last = first
	}
	var minBytes, maxBytes cli.Size
	if err := errors.Join(minBytes.UnmarshalText([]byte(first)), maxBytes.UnmarshalText([]byte(last))); err != nil {
		return err
	}
	if minBytes > maxBytes {
		return fmt.Errorf("%q: the minimum must come first", text)
	}
	*s = sizes{int(minBytes), int(maxBytes)}
	return nil
}

// String returns the sizes in the syntax of the flag.
func (s sizes) String() string {
	if s.minBytes == s.maxBytes {
		return fmt.Sprintf("%dB", s.maxBytes)
	}
	return fmt.Sprintf("%dB..%dB", s.minBytes, s.maxBytes)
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
