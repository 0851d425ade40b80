// Package cli has what the commands of sqsload share: their output streams, the flags that start a server
// or select the progress output, and the errors that determine the exit status. It defines no command.
package cli
