// Package version names the release that a program was built from.
//
// It reads the build information that the go command stamps into a binary, so a build needs no
// linker flags. It has no state.
package version
