package query

var hexValues = newHexValues() //nolint:gochecknoglobals // never changed

func newHexValues() (table [256]int8) {
	for c := range table {
		table[c] = -1
	}

	for value := range int8(16) {
		table["0123456789abcdef"[value]] = value
		table["0123456789ABCDEF"[value]] = value
	}
	return table
}

// HexByte returns the value of two hexadecimal digits, or a negative number if either is not a digit.
// Unlike hex.Decode, it is inlined and has no branch.
func HexByte(high, low byte) int32 { return int32(hexValues[high])<<4 | int32(hexValues[low]) }
