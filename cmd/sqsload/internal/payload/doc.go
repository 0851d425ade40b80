// Package payload converts the operations of a scenario into messages and bytes, and reads messages from a file.
package payload
