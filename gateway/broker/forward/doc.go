// Package forward defines the messages with which a gateway forwards work to the gateway that owns a queue. Operation
// is the request, and Outcome is the response.
//
// Both are MessagePack maps, so that later protocol versions can add fields. The encoding code is
// generated, because reflection takes four times as long. Decode them with packed.Unmarshal, which
// checks declared lengths against the size of the input.
//
// The package is plain data: it validates no ranges and starts no goroutines.
package forward
