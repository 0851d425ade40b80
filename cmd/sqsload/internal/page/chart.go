package page

import (
	"math"
	"slices"
	"strconv"
)

// chart is a set of lines over a common axis, in the form that the page's script expects.
type chart struct {
	ID      string `json:"id"`
	Title   string `json:"title"`
	Note    string `json:"note,omitempty"`
	Unit    string `json:"unit"`
	X       []num  `json:"x"`
	Lines   []line `json:"lines"`
	Marks   []mark `json:"marks,omitempty"`
	Log     bool   `json:"log,omitempty"`     // the vertical axis is logarithmic
	Shares  bool   `json:"shares,omitempty"`  // the horizontal axis is 1/(1-q) of a quantile q; otherwise seconds
	Stacked bool   `json:"stacked,omitempty"` // Values are cumulative, and Parts holds each line's own values
	Steps   bool   `json:"steps,omitempty"`   // a value holds until the next one
	Counts  bool   `json:"counts,omitempty"`  // the horizontal axis is the number of partitions
	Axis    string `json:"axis,omitempty"`    // the label of the horizontal axis, if each of its values is a run
	Whole   bool   `json:"whole,omitempty"`   // the vertical axis is 0 to 100
	Wide    bool   `json:"wide,omitempty"`    // the chart spans the page
}

type line struct {
	Label  string `json:"label"`
	Color  int    `json:"color"` // of the palette
	Dashed bool   `json:"dashed,omitempty"`
	Values []num  `json:"values"`
	Parts  []num  `json:"parts,omitempty"`
	// Target and Count select a neutral color. Count is the number of partitions, which has its own axis.
	Target bool `json:"target,omitempty"`
	Count  bool `json:"count,omitempty"`
	// Bridged lists the indexes of the gaps that are only times of another run. The line passes through them.
	Bridged []int `json:"bridged,omitempty"`
}

// mark is an event, drawn as a vertical line.
type mark struct {
	At    num    `json:"at"`
	Until num    `json:"until,omitempty"` // the end of a pause, which is drawn as a band
	Label string `json:"label"`
	Split bool   `json:"split,omitempty"`
}

// num is a chart value, encoded with six significant digits. A non-finite value is a gap.
type num float64

// gap is the value of a line where it has none.
func gap() num { return num(math.NaN()) }

// MarshalJSON writes null for a gap.
func (n num) MarshalJSON() ([]byte, error) {
	if math.IsNaN(float64(n)) || math.IsInf(float64(n), 0) {
		return []byte("null"), nil
	}
	return strconv.AppendFloat(nil, float64(n), 'g', 6, 64), nil
}

// empty reports whether there is nothing to see.
func (c *chart) empty() bool {
	for _, l := range c.Lines {
		if slices.ContainsFunc(l.Values, func(n num) bool { return !math.IsNaN(float64(n)) }) {
			return false
		}
	}
	return true
}
