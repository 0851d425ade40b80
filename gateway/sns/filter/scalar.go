package filter

import (
	"cmp"
	"encoding/json"
	"math"
	"math/big"
	"net/netip"
	"strconv"
	"strings"
)

type scalarKind uint8

const (
	scalarNull scalarKind = iota
	scalarFalse
	scalarTrue
	scalarNumber
	scalarString
)

// From inexactFrom on, a float64 stands for several integers, so a scalar also keeps the digits. It does so only for
// 64-bit integers, because tools such as a YAML parser round the larger ones in a policy.
const inexactFrom = 1 << 53

// scalar is a JSON value other than an object or an array. Equal values are equal scalars.
type scalar struct {
	text   string // a string, or the digits of a large integer
	number float64
	kind   scalarKind
}

func stringScalar(text string) scalar { return scalar{kind: scalarString, text: text} }

// compare orders scalars by kind, and then by value.
func (v scalar) compare(w scalar) int {
	switch {
	case v.kind != w.kind:
		return cmp.Compare(v.kind, w.kind)
	case v.kind != scalarNumber:
		return strings.Compare(v.text, w.text)
	case v.number != w.number:
		return cmp.Compare(v.number, w.number)
	}

	magnitude := cmp.Or(cmp.Compare(len(v.text), len(w.text)), strings.Compare(v.text, w.text))
	if v.number < 0 {
		return -magnitude
	}
	return magnitude
}

// address returns the IP address in a string, or else the zero address.
func (v scalar) address() (address netip.Addr) {
	// A failed parse allocates an error, so first rule out text that cannot be an IP address.
	short := len(v.text) <= len("0000:0000:0000:0000:0000:ffff:255.255.255.255")
	if short && strings.ContainsAny(v.text[:min(len(v.text), len("ffff:"))], ".:") {
		address, _ = netip.ParseAddr(v.text) // other text keeps the zero address
	}
	return address
}

// numberScalar parses a decimal number. A 64-bit integer is exact, so that IDs stay distinct. Any
// other number has the precision of a float64, so that it does not matter how many digits a publisher prints.
func numberScalar(text string) (v scalar, ok bool) {
	n, err := strconv.ParseFloat(text, 64)
	v = scalar{kind: scalarNumber, number: n}

	if math.Abs(n) >= inexactFrom && n >= math.MinInt64 && n <= math.MaxUint64 {
		if strings.ContainsAny(text, "eExX") {
			text = withoutExponent(text, n)
		}
		whole, _, _ := strings.Cut(text, ".")
		v.text = strings.Clone(strings.TrimLeft(whole, "+-0"))
	}
	return v, err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
}

// maxExactLength bounds the cost of expanding a number's exponent.
const maxExactLength = 40

// withoutExponent returns the digits of a number whose nearest float64 is n.
func withoutExponent(text string, n float64) string {
	if len(text) <= maxExactLength {
		if exact, ok := new(big.Rat).SetString(text); ok {
			return new(big.Int).Quo(exact.Num(), exact.Denom()).String()
		}
	}
	return strconv.FormatFloat(n, 'f', -1, 64)
}

// SameNumber reports whether two numbers in a policy match the same values.
func SameNumber(a, b json.Number) bool {
	v, validV := numberScalar(string(a))
	w, validW := numberScalar(string(b))
	return a == b || (validV && validW && v == w)
}

// parseScalar converts a value of a policy.
func parseScalar(value any) (scalar, error) {
	switch value := value.(type) {
	case nil:
		return scalar{kind: scalarNull}, nil
	case bool:
		if value {
			return scalar{kind: scalarTrue}, nil
		}
		return scalar{kind: scalarFalse}, nil
	case string:
		return stringScalar(value), nil
	case json.Number:
		v, ok := numberScalar(string(value))
		if !ok {
			return scalar{}, invalid("Cannot compare number : %.100s", value)
		}
		return v, nil
	}
	return scalar{}, invalid("Match value must be String, number, true, false, or null")
}
