// Package receipt encodes and verifies receipt handles. Their text is a released format, which [Receipt] describes.
// The package is pure.
package receipt
