package gateway

import (
	"bytes"

	"sqsgate/partition"
)

// entrySlack is how many bytes of a request are expected for each message besides its body.
const entrySlack = 256

// detachBodies copies the bodies of messages out of the request of requestBytes that they are
// slices of, if they are only a small part of it. The producers and the embedded server's cache
// count only the bodies, but would keep the whole request alive with its escapes, its padding and
// its rejected or duplicate entries. Ordinary requests are not copied.
func detachBodies(messages []partition.Message, requestBytes int) {
	used := 0
	for i := range messages {
		used += len(messages[i].Record.Data) + entrySlack
	}
	if requestBytes <= used+used/2 {
		return
	}
	for i := range messages {
		messages[i].Record.Data = bytes.Clone(messages[i].Record.Data)
	}
}
