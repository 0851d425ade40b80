package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"sqsgate/internal/textfile"
)

// maxReport is the size limit for reading a report. A long run's report has a few MiB.
const maxReport = 256 << 20

// Read reads the report of one run. The error names the file and what is wrong
// with it.
func Read(path string) (*Run, error) {
	runs, list, err := ReadRuns(path)
	if err != nil {
		return nil, err
	}
	if list {
		return nil, fmt.Errorf("reading %s: %w; those of scale and ramp cannot be compared or merged", path, errForeign)
	}
	return runs[0], nil
}

// ReadRuns reads the report of one run, or the list of runs that scale and ramp write. It returns at least one run.
func ReadRuns(path string) (runs []*Run, list bool, err error) {
	data, err := textfile.Read(path, maxReport)
	if err != nil {
		return nil, false, fmt.Errorf("reading a report: %w", err)
	}

	var parts []json.RawMessage
	list = json.Unmarshal(data, &parts) == nil && len(parts) > 0
	if !list {
		parts = []json.RawMessage{data}
	}

	for _, part := range parts {
		r, err := parse(part)
		if err != nil {
			return nil, false, fmt.Errorf("reading %s: %w", path, err)
		}
		runs = append(runs, r)
	}
	return runs, list, nil
}

// ReadAll reads several reports.
func ReadAll(paths []string) (runs []*Run, err error) {
	for _, path := range paths {
		r, err := Read(path)
		if err != nil {
			return nil, err
		}
		runs = append(runs, r)
	}
	return runs, nil
}

var errForeign = errors.New("not a report of `sqsload run`")

func parse(data []byte) (*Run, error) {
	var mark struct {
		Kind    string `json:"kind"`
		Version int    `json:"version"`
	}
	var wrong *json.SyntaxError
	switch err := json.Unmarshal(data, &mark); {
	case errors.As(err, &wrong):
		return nil, fmt.Errorf("invalid JSON at byte %d: %w", wrong.Offset, err)
	case err != nil, mark.Kind != Kind:
		return nil, errForeign
	case mark.Version < 1 || mark.Version > Version:
		return nil, fmt.Errorf("the report has version %d, this program reads up to %d", mark.Version, Version)
	}
	r := new(Run)
	if err := json.NewDecoder(bytes.NewReader(data)).Decode(r); err != nil {
		return nil, fmt.Errorf("invalid field in the report: %w", err)
	}
	return r, nil
}
