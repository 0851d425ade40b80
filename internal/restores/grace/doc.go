// Package grace computes when messages expire after a restore from a backup. The messages that had not expired when the
// backup was made get a grace period: their retention period begins again at the restore.
//
// The package is pure, so that the lease machine can use it. Package restores, which reads a clock, decides whether the
// grace period is over. Times and retention periods are in milliseconds.
package grace
