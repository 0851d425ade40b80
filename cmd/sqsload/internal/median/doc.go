// Package median selects the middle one of several measurements. It never takes the mean of two, so
// that every reported value was measured.
package median
