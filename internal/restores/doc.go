// Package restores describes how often the topic server's data was restored from a backup, and what follows from that
// for messages. Only topicd reports restores. On YDB, a [History] is empty and changes nothing.
//
// A restore sets each partition back, so new messages get the offsets of lost ones. Whatever derives from an offset must
// therefore also derive from [History.Before]. A restore also suspends expiry; see [History.ExpiredUpTo].
//
// A gateway exits when its topic server is restored, so its History never changes. The package does no I/O and reads only
// the monotonic clock. Times and periods are in milliseconds.
package restores
