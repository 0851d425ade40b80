// Package live shows the progress of a run, as a live terminal view ([Screen]) or as
// one line per interval ([Plain]).
package live
