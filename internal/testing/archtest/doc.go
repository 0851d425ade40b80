// Package archtest holds the shape of the code as tests: which package may
// import which, a doc.go in every package, no oversized file, one thing per
// statement. It reads the sources only and exports nothing.
package archtest
