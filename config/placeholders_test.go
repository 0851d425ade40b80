package config

import (
	"fmt"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func TestPlaceholders(t *testing.T) {
	for want, secrets := range map[bool][]Secret{
		true:  {"${A}", "${a_1:-x}", "${A:?unset}", `"${A}"`, "$(A)", "$MY_TOKEN"},
		false: {"", "pa$$word", "$2b$10$abc", "$ecret", "a${", "two words"},
	} {
		for _, s := range secrets {
			if got := s.isPlaceholder(); got != want {
				t.Errorf("%q: got %t, want %t", string(s), got, want)
			}
		}
	}
}

func TestEverySecretIsCheckedForAPlaceholder(t *testing.T) {
	var c Config
	for _, s := range c.settings() {
		if _, ok := s.value.Interface().(Secret); !ok {
			continue
		}

		s.value.SetString("${HUSH}")
		want := "--" + s.name + ": the secret looks like ${NAME}"
		if got := fmt.Sprint(c.rejectPlaceholders()); !strings.HasPrefix(got, want) || strings.Contains(got, "HUSH") {
			t.Errorf("got %s, want %s", got, want)
		}
		s.value.SetZero()
	}
}

func TestPlaceholderInAFile(t *testing.T) {
	testcheck.InEachEncoding(t, func(t *testing.T, save func(string) string) {
		file := save("$THE_NAME_OF_A_VARIABLE\n")
		for flags, want := range map[string]string{
			"--admin-token-file":                           "--admin-token-file: the secret looks like",
			"--peer-listen 127.0.0.1:0 --peer-secret-file": "--peer-secret-file: the secret looks like",
			"--ydb-user u --ydb-password-file":             "<nil>",
		} {
			c, _, err := parse(t, append(strings.Fields("--ydb grpc://127.0.0.1:1/local "+flags), file), nil, "")
			testcheck.Must(t, err)
			if _, err := c.Resolved(); !strings.HasPrefix(fmt.Sprint(err), want) {
				t.Errorf("%s: got %v, want %s", flags, err, want)
			}
		}
	})
}
