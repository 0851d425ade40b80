package migrate

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"sqsgate/internal/textfile"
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
	raw, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return nil, errors.Unwrap(err) // without the path
	}

	text := string(raw)
	ext := strings.ToLower(filepath.Ext(path))
	if ext == ".yaml" || ext == ".yml" || regexp.MustCompile(`(?m)^\s+"?(Queues|Topics)"?:`).MatchString(text) {
		return readGoAWS(text, environment)
	}
	return readElasticMQ(text)
}
