// Package groupid names the message groups that have no name which an SQS response can carry. Only Topic API writers
// and changefeeds create such groups.
//
// It is pure, and has no goroutines or locks.
package groupid
