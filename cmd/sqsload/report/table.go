package report

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// align lays out rows, in which a tab ends each cell, as right-aligned columns.
func align(rows string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	_, _ = io.WriteString(w, rows) // a Builder accepts every write
	_ = w.Flush()
	return b.String()
}

func printText(w io.Writer, text string) error {
	if _, err := io.WriteString(w, text); err != nil {
		return fmt.Errorf("printing the results: %w", err)
	}
	return nil
}
