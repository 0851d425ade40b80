// Package process reads the CPU time and memory of processes, and starts and stops the server that a
// benchmark measures. Usage comes from /proc and getrusage. Without /proc, it is reported as 0.
package process
