package migrate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// maxFileBytes bounds a file that is read.
const maxFileBytes = 16 << 20

// ReadFile translates an ElasticMQ or GoAWS configuration. environment selects one of the
// top-level sections of a GoAWS file; "" means the only one, or else Local.
func ReadFile(path, environment string) (*Plan, error) {
	plan, err := readFile(path, environment)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	plan.Link(true)
	return plan, nil
}

func readFile(path, environment string) (*Plan, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, errors.Unwrap(err) // without the path
	}
	defer func() { _ = f.Close() }() // it was only read
	raw, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	switch {
	case err != nil:
		return nil, err
	case isExport(raw):
		return nil, errors.New("the file is an export of messages, but import reads only the settings of queues; send the messages with an SQS client")
	case len(raw) > maxFileBytes:
		return nil, fmt.Errorf("the file is larger than %d MiB", maxFileBytes>>20)
	case bytes.IndexByte(raw, 0) >= 0: // UTF-16 or binary
		return nil, errors.New("the file is not UTF-8 text")
	}
	// ElasticMQ replaces invalid UTF-8 too, such as that of a comment in Latin-1.
	text := strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n").Replace(strings.ToValidUTF8(string(raw), "\ufffd"))
	ext := strings.ToLower(filepath.Ext(path))
	if ext == ".yaml" || ext == ".yml" || regexp.MustCompile(`(?m)^\s+"?(Queues|Topics)"?:`).MatchString(text) {
		return readGoAWS(text, environment)
	}
	plan, err := readElasticMQ(text)
	isScript := strings.HasPrefix(text, "#!") || ext == ".sh" || ext == ".py"
	if err != nil && isScript {
		return nil, errors.New("not an ElasticMQ configuration, but a script: run it against sqsgate, or import the URL of a server on which it has run")
	}
	return plan, err
}

// isExport reports whether a file begins with a message or a blocked group as sqsgate peek --json prints it.
// JSON is valid HOCON, so it would pass for an ElasticMQ file without queues.
func isExport(raw []byte) bool {
	type message struct {
		ID   *string   `json:"id"`
		Body *struct{} `json:"body"`
	}
	var first struct {
		message
		Blocking message `json:"message"`
	}
	if json.NewDecoder(bytes.NewReader(raw)).Decode(&first) != nil {
		return false
	}

	isMessage := func(m message) bool { return m.ID != nil && m.Body != nil }
	return isMessage(first.message) || isMessage(first.Blocking)
}
