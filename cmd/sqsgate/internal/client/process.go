package client

import "io"

// Streams are the outputs of a command. Stdout is reserved for its result.
type Streams struct {
	Stdout io.Writer
	Stderr io.Writer
}

// Environment has the variables of the process, in the form of os.Environ.
type Environment []string
