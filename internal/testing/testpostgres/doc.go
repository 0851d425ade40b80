// Package testpostgres runs a PostgreSQL server for a test, on Linux.
package testpostgres
