// Package pgsink stores the messages of a topic in PostgreSQL.
package pgsink
