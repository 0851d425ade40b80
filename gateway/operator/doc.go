// Package operator defines what an operator sees of a message, and the actions that an operator can apply to
// selected messages. The broker, the admin API, the console and the CLI share it.
// [NearsExpiry] says when to warn that a message is about to expire.
//
// The JSON of a [Message] is part of both the admin API and the peer protocol. So is the Name of an [Action].
//
// The package is plain data. It has no state and starts no goroutines.
package operator
