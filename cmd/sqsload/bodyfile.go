package main

import "sqsgate/cmd/sqsload/internal/payload"

// bodyFile is a file of message bodies. It is read once, with the command line, so it may be a pipe.
type bodyFile struct {
	path  string
	lines [][]byte
}

// UnmarshalText reads the file with the given path.
func (f *bodyFile) UnmarshalText(path []byte) (err error) {
	f.path = string(path)
	f.lines, err = payload.ReadLines(f.path)
	return err
}

// String returns the path.
func (f bodyFile) String() string { return f.path }
