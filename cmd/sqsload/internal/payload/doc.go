// Package payload converts the operations of a scenario into messages and bytes.
package payload
