package payload

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"sqsgate/codec"
	"sqsgate/internal/textfile"
)

const (
	// MaxBody is the limit of SQS for a message, and for a batch, in bytes.
	MaxBody = 1 << 20

	maxFileBytes = 64 << 20
	maxLines     = 1_000_000
)

// Line is the message on a line of a file.
type Line struct {
	Number     int // from 1
	Body       []byte
	Attributes []codec.Attribute

	TraceHeader     string
	DeduplicationID string
	// TopicOnly says why SQS cannot carry the message, and is empty if it can. It continues a sentence about the line.
	TopicOnly string
}

// Size returns the size of the message as SQS counts it.
func (l *Line) Size() int {
	size := len(l.Body)
	for _, a := range l.Attributes {
		size += len(a.Name) + len(a.DataType) + len(a.Value)
	}
	return size
}

// parser parses a line that is valid JSON. Its errors continue a sentence about the line.
type parser func(text []byte) (Line, error)

var errNotText = errors.New("is not UTF-8 text, or has a character that SQS does not allow")

// ReadBodies returns the messages of a file with one JSON body on each line. There is at least one.
func ReadBodies(path string) ([]Line, error) { return read(path, parseBody) }

// ReadMessages returns the messages of a file in the format of `sqsgate peek --json`. There is at least one.
func ReadMessages(path string) ([]Line, error) { return read(path, parseMessage) }

func read(path string, parse parser) ([]Line, error) {
	text, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return nil, err
	}

	lines, err := parseLines(text, parse)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return lines, nil
}

// parseLines skips blank lines, and the white space around a value.
func parseLines(text []byte, parse parser) (lines []Line, err error) {
	if name := compression(text); name != "" {
		return nil, fmt.Errorf("the file is compressed with %s; decompress it first", name)
	}
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) && json.Valid(text) {
		return nil, errors.New("the file is one JSON array, but must have one message on each line; convert it with jq -c '.[]'")
	}

	for number := 1; len(text) > 0; number++ {
		var one []byte
		one, text, _ = bytes.Cut(text, []byte("\n"))
		one = bytes.TrimSpace(one)
		if len(one) == 0 {
			continue
		}
		if len(lines) == maxLines {
			return nil, fmt.Errorf("the file has more than %d messages; a sample of a few thousand suffices", maxLines)
		}

		line, err := parseLine(one, parse, text)
		if err != nil {
			return nil, fmt.Errorf("line %d %w", number, err)
		}
		line.Number = number
		lines = append(lines, line)
	}

	if len(lines) == 0 {
		return nil, errors.New("the file has no messages")
	}
	return lines, nil
}

// parseLine parses a line that is followed by the rest of the file.
func parseLine(text []byte, parse parser, rest []byte) (Line, error) {
	if !json.Valid(text) {
		return Line{}, explainSyntax(text, len(bytes.TrimSpace(rest)) == 0)
	}

	line, err := parse(text)
	if err == nil && line.Size() > MaxBody {
		err = fmt.Errorf("has %d bytes, but SQS allows at most %d", line.Size(), MaxBody)
	}
	return line, err
}

// explainSyntax returns the error for a line that is not valid JSON.
func explainSyntax(text []byte, isLast bool) error {
	unfinished := errors.Is(json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF)
	switch {
	case unfinished && isLast:
		return errors.New("is not one JSON value, because the file is truncated; write the file again, or remove its last line")
	case !codec.ValidBody(text):
		return errNotText
	}
	return fmt.Errorf("is not one JSON value: %w; jq -c puts each value on a line of its own", json.Unmarshal(text, new(json.RawMessage)))
}

// compression names the format of a compressed file, and returns "" for any other file.
func compression(file []byte) string {
	start := string(file[:min(len(file), 8)])
	for magic, name := range map[string]string{
		"\x1f\x8b": "gzip", "\x28\xb5\x2f\xfd": "zstd", "PK\x03\x04": "zip", "BZh": "bzip2", "\xfd7zXZ": "xz", "\x04\x22\x4d\x18": "lz4",
	} {
		if strings.HasPrefix(start, magic) {
			return name
		}
	}
	return ""
}

func parseBody(text []byte) (Line, error) {
	switch {
	case isMessage(text):
		return Line{}, errors.New("is a whole message in the format of sqsgate peek --json, not a body; pass the file with --message-file")
	case !codec.ValidBody(text):
		return Line{}, errNotText
	}
	return Line{Body: text}, nil
}
