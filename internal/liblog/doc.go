// Package liblog provides the default logger of the client libraries. A program that gives a library no logger still
// learns of its failures, and a healthy run logs nothing. An error can also carry an attribute from one library to the log of
// another.
//
// The package has no state and starts no goroutine.
package liblog
