package pgsink_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"sqsgate/topicclient/pgsink"
)

func TestIsBadRow(t *testing.T) {
	badRows := []string{"22P02", "22003", "23503", "23505", "54000", "21000", "44000", "P0001"}
	others := []string{"2200H", "P0002", "57014", "08006", "25006", "40P01", "42P01", "53100", "57P01", ""}
	for _, code := range slices.Concat(badRows, others) {
		want := slices.Contains(badRows, code)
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
	tooLargeInCopy := &pgconn.PgError{Code: "57014", Message: "COPY from stdin failed: " + tooLarge.Error()}
	for name, c := range map[string]struct {
		err  error
		want bool
	}{
		"large number":             {tooLarge, true},
		"large element":            {encode(pgtype.Int4ArrayOID, []int64{1, 3_000_000_000}), true},
		"large number in COPY":     {tooLargeInCopy, true},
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
