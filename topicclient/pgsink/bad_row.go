package pgsink

import (
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// sequenceExhausted is the SQLSTATE of a data exception that fails every row.
const sequenceExhausted = "2200H"

// IsBadRow reports whether PostgreSQL or pgx has refused the data itself: a value that is invalid or does not fit its
// column, a violated constraint, an exceeded limit, a key that a statement has twice, or the exception of a trigger. It
// is false for other errors, such as a refused connection, or a missing table or table partition.
//
// It cannot tell a bad row from a wrong constraint, which refuses healthy rows with the same error. See [Options].
func IsBadRow(err error) bool {
	if err == nil {
		return false
	}
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	if ok && failsEveryRow(refusal) {
		return false
	}
	if encoding, found := findEncodingError(err.Error()); found {
		return !encoding.blamesType()
	}
	inClass := func(class string) bool { return strings.HasPrefix(refusal.Code, class) }
	return ok && slices.ContainsFunc([]string{"21", "22", "23", "44", "54", "P0001"}, inClass)
}

// failsEveryRow recognizes the faults of a database that have the SQLSTATE of a bad row.
func failsEveryRow(err *pgconn.PgError) bool {
	lacksPartition := err.Routine == "ExecFindPartition"
	return err.SeverityUnlocalized == "FATAL" || err.Code == sequenceExhausted || lacksPartition
}
