package testenv

import (
	"os"
	"strings"
)

// UnsetYDB removes the variables of YDB's SDKs from the process, and so from those that it starts. Their credentials
// are for a real cluster. Call it in TestMain, unless the tests use one.
func UnsetYDB() {
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "YDB_") {
			_ = os.Unsetenv(name) // It fails only for an invalid name.
		}
	}
}
