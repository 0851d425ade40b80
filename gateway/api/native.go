package api

import (
	"strconv"
	"strings"
)

// This file reads the queue URLs and ARNs of YDB's own SQS. It does not know which queue of a gateway they name.

// NativePathPrefix begins the path of a queue URL, which is also the last field of the queue's ARN.
const NativePathPrefix = "/v1/"

// NativeQueue is what a path names. Topic is relative to Database.
type NativeQueue struct {
	Database, Topic, Consumer string
}

// ParseNativePath parses NativePathPrefix, then the database, the topic and the consumer, each prefixed with its
// length in bytes, and then .fifo for a FIFO queue. It returns false for any other text.
func ParseNativePath(path string) (NativeQueue, bool) {
	rest, ok := strings.CutPrefix(path, strings.TrimSuffix(NativePathPrefix, "/"))
	if !ok {
		return NativeQueue{}, false
	}

	var q NativeQueue
	for _, field := range []*string{&q.Database, &q.Topic, &q.Consumer} {
		if *field, rest, ok = cutField(rest); !ok {
			return NativeQueue{}, false
		}
	}
	if rest != "" && !strings.EqualFold(rest, ".fifo") {
		return NativeQueue{}, false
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

// CloudARN returns the ARN of a self-hosted YDB's queue in the spelling of Yandex Cloud, and any other text
// unchanged. YDB accepts both spellings. Release 0.6 reads only the cloud's, so redrive policies store that one.
func CloudARN(arn string) string {
	if rest, ok := strings.CutPrefix(arn, "yrn:ya:sqs:"); ok {
		return "yrn:yc:ymq:" + rest
	}
	return arn
}
