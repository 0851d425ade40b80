package config

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// Secret is text that is never printed or logged.
type Secret string

const mask = "********"

// trimSecret drops the line break that editors, echo and Kubernetes Secrets made from files leave
// at the end of a secret.
func trimSecret(text string) Secret { return Secret(strings.TrimRight(text, "\r\n")) }

// UnmarshalText reads a secret without its trailing newline. A newline alone is kept, because an
// empty secret would turn authentication off.
func (s *Secret) UnmarshalText(text []byte) error {
	*s = cmp.Or(trimSecret(string(text)), Secret(text))
	return nil
}

// String hides the secret.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return mask
}

// GoString hides the secret from %#v.
func (s Secret) GoString() string { return strconv.Quote(s.String()) }

// LogValue hides the secret from logs.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }

// Bytes is an amount of memory. As text it is a number with an optional unit in any letter case:
// KB, MB, GB and TB are powers of 1000, and KiB, MiB, GiB and TiB powers of 1024. The B may be left out.
type Bytes int64

// UnmarshalText reads a number with an optional unit.
func (b *Bytes) UnmarshalText(text []byte) error {
	size := regexp.MustCompile(`^\+?([0-9]+(?:\.[0-9]+)?) ?(?:([kmgt])(i?))?b?$`)
	m := size.FindStringSubmatch(strings.ToLower(strings.Join(strings.Fields(string(text)), " ")))
	if m == nil {
		return fmt.Errorf("%q is not a size: write it like 128MiB, 128MB or 1.5Gi", text)
	}
	n, _ := new(big.Rat).SetString(m[1]) // the pattern admits only decimal numbers
	if m[2] != "" {
		base := big.NewRat(1000, 1)
		if m[3] != "" {
			base = big.NewRat(1024, 1)
		}
		for range strings.Index("kmgt", m[2]) + 1 {
			n.Mul(n, base)
		}
	} else if !n.IsInt() {
		return fmt.Errorf("%q is not a size: a fraction needs a unit, as in %sMiB", text, m[1])
	}
	whole := new(big.Int).Quo(n.Num(), n.Denom())
	if !whole.IsInt64() {
		return fmt.Errorf("the size %q is too large", text)
	}
	*b = Bytes(whole.Int64())
	return nil
}

// MarshalYAML writes the size with its unit.
func (b Bytes) MarshalYAML() (any, error) { return b.String(), nil }

// String uses the largest unit that leaves a whole number.
func (b Bytes) String() string {
	for _, unit := range []struct {
		suffix string
		shift  int
	}{{"GiB", 30}, {"MiB", 20}, {"KiB", 10}} {
		if b != 0 && b&(1<<unit.shift-1) == 0 {
			return strconv.FormatInt(int64(b>>unit.shift), 10) + unit.suffix
		}
	}
	return strconv.FormatInt(int64(b), 10) + "B"
}
