package api

import "strconv"

// CheckList validates MaxResults and returns the page size, which defaults to MaxListResults.
func CheckList(max Int) (int, error) {
	if max.Set && (max.Value < 1 || max.Value > MaxListResults) {
		return 0, InvalidValue("MaxResults", strconv.FormatInt(max.Value, 10), "MaxResults must be an integer between 1 and 1000.")
	}
	return int(max.Or(MaxListResults)), nil
}
