package native

import (
	"strconv"
	"strings"
)

// PathPrefix begins the path of a queue URL, which is also the last field of the queue's ARN.
const PathPrefix = "/v1/"

// Queue is what a path names. Topic is relative to Database.
type Queue struct {
	Database, Topic, Consumer string
}

// ParsePath parses PathPrefix, then the database, the topic and the consumer, each prefixed with its
// length in bytes, and then .fifo for a FIFO queue. It returns false for any other text.
func ParsePath(path string) (Queue, bool) {
	rest, ok := strings.CutPrefix(path, strings.TrimSuffix(PathPrefix, "/"))
	if !ok {
		return Queue{}, false
	}

	var q Queue
	for _, field := range []*string{&q.Database, &q.Topic, &q.Consumer} {
		if *field, rest, ok = cutField(rest); !ok {
			return Queue{}, false
		}
	}
	if rest != "" && !strings.EqualFold(rest, ".fifo") {
		return Queue{}, false
	}

	q.Topic = strings.TrimPrefix(q.Topic, "/")
	return q, true
}

// cutField removes /LENGTH/VALUE from the start of text.
func cutField(text string) (value, rest string, ok bool) {
	parts := strings.SplitN(text, "/", 3)
	if len(parts) < 3 || parts[0] != "" {
		return "", "", false
	}

	rest = parts[2]
	size, err := strconv.Atoi(parts[1])
	if err != nil || size < 0 || size > len(rest) {
		return "", "", false
	}
	return rest[:size], rest[size:], true
}
