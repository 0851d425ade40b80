// Package testbody generates message bodies for the tests and benchmarks of code that scans text.
// Every run gets the same bodies.
package testbody
