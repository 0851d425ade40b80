// Package forward has the messages between a gateway and the home of a queue: an Operation goes
// there, an Outcome comes back.
//
// Both are MessagePack maps, so that a later protocol can add members. Their code is generated:
// reflection takes four times as long. Read them with packed.Unmarshal, which holds
// announced lengths to what is there.
//
// The package is plain data: it checks no ranges, and has no goroutines.
package forward
