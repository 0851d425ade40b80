package payload

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"sqsgate/codec"
	"sqsgate/internal/textfile"
)

const (
	// MaxBody is the limit of SQS for a message, and for a batch, in bytes.
	MaxBody = 1 << 20

	maxFileBytes = 64 << 20
	maxLines     = 1_000_000
)

// ReadLines returns the message bodies of a file with one JSON value on each line. There is at least one. It skips
// blank lines, and the white space around a value.
func ReadLines(path string) ([][]byte, error) {
	text, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return nil, err
	}

	lines, err := parseLines(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return lines, nil
}

func parseLines(text []byte) (lines [][]byte, err error) {
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) && json.Valid(text) {
		return nil, errors.New("the file is one JSON array, but must have one message on each line; convert it with jq -c '.[]'")
	}

	number := 0
	for line := range bytes.Lines(text) {
		number++
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			continue
		}
		if len(lines) == maxLines {
			return nil, fmt.Errorf("the file has more than %d messages; a sample of a few thousand suffices", maxLines)
		}
		if err := checkLine(line); err != nil {
			return nil, fmt.Errorf("line %d %w", number, err)
		}
		lines = append(lines, line)
	}

	if len(lines) == 0 {
		return nil, errors.New("the file has no messages")
	}
	return lines, nil
}

// checkLine returns an error whose text continues a sentence about the line.
func checkLine(line []byte) error {
	if len(line) > MaxBody {
		return fmt.Errorf("has %d bytes, but SQS allows at most %d", len(line), MaxBody)
	}
	if !codec.ValidBody(line) {
		return errors.New("is not UTF-8 text, or has a character that SQS does not allow")
	}
	if err := json.Unmarshal(line, new(json.RawMessage)); err != nil {
		return fmt.Errorf("is not one JSON value: %w; jq -c puts each value on a line of its own", err)
	}
	return nil
}
