package replica

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"sqsgate/gateway/catalog/internal/scheme"
	snsentry "sqsgate/internal/sns/entry"
)

const (
	fifoSuffix = ".fifo"
	// MaxPart is YDB's limit for one part of a path.
	MaxPart = 255
)

// Names translates between queue names and topics.
type Names struct {
	Database string // absolute path of the database
	Root     string // absolute path of the directory of the topics
	State    string // absolute path of the state root, which holds no queues
	Consumer string // default consumer, for names without "@"
}

// NewNames returns the Names for these settings. The roots are relative to the database.
func NewNames(database, queueRoot, stateRoot, consumer string) (Names, error) {
	for _, dir := range []string{queueRoot, stateRoot} {
		if dir == "" {
			continue
		}
		for part := range strings.SplitSeq(strings.Trim(dir, "/"), "/") {
			if !ValidPart(part) {
				return Names{}, errors.New("catalog: QueueRoot and StateRoot must be relative paths of [A-Za-z0-9._-]")
			}
		}
	}

	n := Names{Database: path.Clean(database), Root: path.Join(database, queueRoot), State: path.Join(database, stateRoot), Consumer: consumer}
	if scheme.Within(n.Root, n.State) {
		return Names{}, errors.New("catalog: QueueRoot must not be inside StateRoot")
	}
	return n, nil
}

// Parse returns the canonical form of a queue name, its topic and its consumer.
// "orders@ydb-sqs-consumer" is "orders" when that is the default consumer.
func (n Names) Parse(name string) (canonical, topic, consumer string, err error) {
	canonical, consumer, hasConsumer := strings.CutLast(name, "@")
	if !hasConsumer {
		consumer = n.Consumer
	}
	if !ValidPart(consumer) || snsentry.IsConsumer(consumer) {
		return "", "", "", fmt.Errorf("%w: consumer of %q", ErrInvalidName, name)
	}
	for part := range strings.SplitSeq(canonical, "/") {
		if !ValidPart(part) || part[0] == '.' {
			return "", "", "", fmt.Errorf("%w: %q", ErrInvalidName, name)
		}
	}
	topic = path.Join(n.Root, canonical)
	if scheme.Within(topic, n.State) {
		return "", "", "", fmt.Errorf("%w: %q is inside the state directory", ErrInvalidName, name)
	}
	if consumer != n.Consumer {
		canonical += "@" + consumer
	}
	return canonical, topic, consumer, nil
}

// Name returns the name of the queue with the default consumer on a topic, given as an absolute path.
func (n Names) Name(topic string) string {
	return strings.TrimPrefix(strings.TrimPrefix(topic, n.Root), "/")
}

func hasFIFOSuffix(name string) bool { return strings.HasSuffix(name, fifoSuffix) }

// ValidPart checks the characters YDB allows in path parts; consumers use the
// same ones.
func ValidPart(part string) bool {
	resolves := part == "" || part == "." || part == ".."
	if resolves || len(part) > MaxPart {
		return false
	}
	for _, c := range []byte(part) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '.', c == '_', c == '-':
		default:
			return false
		}
	}
	return true
}
