package migrate

import (
	"net/url"
	"strings"

	"sqsgate/gateway/api"
)

// QueueName returns sqsgate's name for a queue of the source. arn is empty if the source reports none.
func QueueName(queueURL, arn string) string {
	if q, ok := NativeQueue(queueURL); ok {
		return nativeName(q)
	}
	if strings.Count(arn, ":") == 5 {
		return nameOfARN(arn)
	}
	return queueURL[strings.LastIndexByte(queueURL, '/')+1:]
}

// NativeQueue parses a queue URL of YDB's own SQS. It returns false for other URLs.
func NativeQueue(queueURL string) (api.NativeQueue, bool) {
	u, err := url.Parse(queueURL)
	if err != nil {
		return api.NativeQueue{}, false
	}

	_, rest, _ := strings.Cut(u.Path, api.NativePathPrefix) // the endpoint can have a path of its own
	return api.ParseNativePath(api.NativePathPrefix + rest)
}

func nameOfARN(arn string) string {
	name := arn[strings.LastIndexByte(arn, ':')+1:]
	if q, ok := api.ParseNativePath(name); ok {
		return nativeName(q)
	}
	return name
}

// nativeName returns the name by which clients of YDB's own SQS ask for a queue.
func nativeName(q api.NativeQueue) string {
	if q.Consumer == api.DefaultConsumer {
		return q.Topic
	}
	return q.Topic + "@" + q.Consumer
}

// IsFIFO reports whether a queue is a FIFO queue. Its name suffices, because some sources omit FifoQueue.
func IsFIFO(name string, attributes map[string]string) bool {
	return api.FIFOAsked(attributes) || api.IsFIFOName(name)
}

// IsReceiveOnly reports whether a queue reads a standard topic in order. Such a queue accepts no sends.
func IsReceiveOnly(name string, attributes map[string]string) bool {
	return api.FIFOAsked(attributes) && !api.IsFIFOName(name)
}
