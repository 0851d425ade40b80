package pgsink_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"sqsgate/topicclient/pgsink"
)

func TestIsBadRow(t *testing.T) {
	for code, want := range map[string]bool{
		"22P02": true, "22003": true, "23503": true, "23505": true, "54000": true, "21000": true, "44000": true, "P0001": true,
		"2200H": false, "P0002": false, "57014": false, "08006": false, "25006": false, "40P01": false, "42P01": false, "53100": false, "57P01": false, "": false,
	} {
		if got := pgsink.IsBadRow(fmt.Errorf("inserting: %w", &pgconn.PgError{Code: code})); got != want {
			t.Errorf("the SQLSTATE %q: got %t, want %t", code, got, want)
		}
	}
	if pgsink.IsBadRow(nil) || pgsink.IsBadRow(context.DeadlineExceeded) {
		t.Error("an error that is not PostgreSQL's counts as a bad row")
	}
}

func TestIsBadRowLooksBeyondTheClass(t *testing.T) {
	encode := func(oid uint32, value any) error {
		_, err := pgtype.NewMap().Encode(oid, pgtype.BinaryFormatCode, value, nil)
		return err
	}
	tooLarge := encode(pgtype.Int4OID, int64(3_000_000_000))
	for name, c := range map[string]struct {
		err  error
		want bool
	}{
		"large number":             {tooLarge, true},
		"large element":            {encode(pgtype.Int4ArrayOID, []int64{1, 3_000_000_000}), true},
		"large number in COPY":     {&pgconn.PgError{Code: "57014", Message: "COPY from stdin failed: " + tooLarge.Error()}, true},
		"wrong Go type":            {encode(pgtype.Int4OID, struct{}{}), false},
		"wrong Go type of element": {encode(pgtype.Int4ArrayOID, []any{struct{}{}}), false},
		"refused connection":       {&pgconn.PgError{Code: "22023", SeverityUnlocalized: "FATAL"}, false},
		"missing table partition":  {&pgconn.PgError{Code: "23514", Routine: "ExecFindPartition"}, false},
	} {
		if got := pgsink.IsBadRow(c.err); got != c.want || c.err == nil {
			t.Errorf("%s: got %t for %v, want %t", name, got, c.err, c.want)
		}
	}
}
