package pgsink

import (
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// sequenceExhausted is the SQLSTATE of a data exception that fails every row.
const sequenceExhausted = "2200H"

// IsBadRow reports whether PostgreSQL has rejected the data itself: an invalid value, a violated constraint or an exceeded
// limit (the SQLSTATE classes 22, 23 and 54). Any other error, such as a refused connection or a missing table, is an outage.
func IsBadRow(err error) bool {
	rejection, ok := errors.AsType[*pgconn.PgError](err)
	inClass := func(class string) bool { return strings.HasPrefix(rejection.Code, class) }
	return ok && rejection.Code != sequenceExhausted && slices.ContainsFunc([]string{"22", "23", "54"}, inClass)
}
