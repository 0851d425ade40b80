package migrate

import (
	"os"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func TestAddressesWithoutAScheme(t *testing.T) {
	t.Chdir(t.TempDir())
	testcheck.Must(t, os.WriteFile("backup:2", nil, 0o600))
	for source, want := range map[string]string{
		"localhost:4566": "http://localhost:4566",
		"backup:2":       "backup:2",
		"missing.conf":   "missing.conf",
	} {
		flags := Flags{Source: source, To: "localhost:9324"}
		testcheck.Must(t, flags.Validate())
		if flags.Source != want || flags.To != "http://localhost:9324" {
			t.Errorf("%s: the source is %s, and the target %s", source, flags.Source, flags.To)
		}
	}
}
