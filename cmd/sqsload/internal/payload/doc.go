// Package payload converts the operations of a scenario into messages and bytes, and reads message bodies from a file.
package payload
