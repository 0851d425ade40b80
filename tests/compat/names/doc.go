// Command names lists the exported names of the module in the current directory, and rejects those that are
// neither released nor allowed. It leaves out the packages publisher, worker and codec. See ../README.md.
//
// Usage:
//
//	names
//	names RELEASED ALLOWED
//
// Without arguments, it prints the names in the format of the file RELEASED.
package main
