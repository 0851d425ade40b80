// Package writes defines what a gateway reports of its sends to a topic. The pool supplies the figures, the broker
// collects them from the owners of a queue, and the console charts them.
//
// The JSON of a [Report] is part of the peer protocol. The package is plain data.
package writes
