// Package repeats suppresses duplicate log messages in retry loops.
//
// Give each loop a Line. Log an error only if Line.ShouldLog returns true, and call Line.Reset after a
// success. A Line has a lock, starts no goroutines and remembers a bounded number of errors.
package repeats
