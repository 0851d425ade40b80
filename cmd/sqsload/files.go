package main

import "sqsgate/cmd/sqsload/internal/payload"

// inputFile is a file of messages. It is read once, with the command line, so it may be a pipe.
type inputFile struct {
	path  string
	lines []payload.Line
}

// String returns the path.
func (f inputFile) String() string { return f.path }

// bodyFile has a body on each line.
type bodyFile struct{ inputFile }

// UnmarshalText reads the file with the given path.
func (f *bodyFile) UnmarshalText(path []byte) (err error) {
	f.path = string(path)
	f.lines, err = payload.ReadBodies(f.path)
	return err
}

// messageFile has a body with its attributes on each line.
type messageFile struct{ inputFile }

// UnmarshalText reads the file with the given path.
func (f *messageFile) UnmarshalText(path []byte) (err error) {
	f.path = string(path)
	f.lines, err = payload.ReadMessages(f.path)
	return err
}
