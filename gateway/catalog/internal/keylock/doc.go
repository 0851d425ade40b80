// Package keylock provides a lock for each key, such as a queue name or a topic path. A context can end the wait
// for a lock. The locks are local to the process.
//
// The package starts no goroutines. Its own mutex guards only the map of keys, and is not held during a wait.
package keylock
