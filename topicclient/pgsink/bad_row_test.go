package pgsink_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"sqsgate/topicclient/pgsink"
)

func TestIsBadRow(t *testing.T) {
	for code, want := range map[string]bool{
		"22P02": true, "22003": true, "23503": true, "23505": true, "54000": true,
		"2200H": false, "08006": false, "25006": false, "40P01": false, "42P01": false, "53100": false, "57P01": false, "": false,
	} {
		if got := pgsink.IsBadRow(fmt.Errorf("inserting: %w", &pgconn.PgError{Code: code})); got != want {
			t.Errorf("the SQLSTATE %q: got %t, want %t", code, got, want)
		}
	}
	if pgsink.IsBadRow(nil) || pgsink.IsBadRow(context.DeadlineExceeded) {
		t.Error("an error that is not PostgreSQL's counts as a bad row")
	}
}
