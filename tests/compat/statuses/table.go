package main

import (
	"fmt"
	"slices"
	"strings"
)

// table is the file of cases. Its lines have the form "STATUS... [-> STATUS] | INPUT", or are comments.
type table struct {
	rows    []*row
	trailer string // the comments after the last row
}

// row is one case.
type row struct {
	comments string   // the lines above it
	released []string // the status with each release, from the oldest
	intended string   // the status after a deliberate change, or ""
	input    string
}

func parseTable(text string) (*table, error) {
	t := new(table)
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) == "" || strings.HasPrefix(line, "#") {
			t.trailer += line
			continue
		}
		statuses, input, _ := strings.Cut(line, "|")
		released, intended, _ := strings.Cut(statuses, "->")
		r := &row{comments: t.trailer, released: strings.Fields(released), intended: strings.TrimSpace(intended), input: strings.TrimSpace(input)}
		if r.input == "" {
			return nil, fmt.Errorf("the line %q has no request or command after a |", line)
		}
		t.rows = append(t.rows, r)
		t.trailer = ""
	}
	return t, nil
}

// String returns the text of the file.
func (t *table) String() string {
	var out strings.Builder
	for _, r := range t.rows {
		out.WriteString(r.comments)
		for _, status := range r.released {
			_, _ = fmt.Fprintf(&out, "%3s ", status)
		}
		if r.intended != "" {
			out.WriteString("-> " + r.intended + " ")
		}
		out.WriteString("| " + r.input + "\n")
	}
	return out.String() + t.trailer
}

// want returns the status that the case must have now. What any release accepted must stay accepted, even if
// a later one rejected it.
func (r *row) want() string {
	if r.intended != "" {
		return r.intended
	}
	if len(r.released) == 0 {
		return "a recorded status"
	}
	for _, status := range slices.Backward(r.released) {
		if isSuccess(status) {
			return status
		}
	}
	return r.released[len(r.released)-1]
}

// isSuccess reports whether a status is the exit code 0 or an HTTP status of the class 2xx.
func isSuccess(status string) bool { return status == "0" || (len(status) == 3 && status[0] == '2') }
