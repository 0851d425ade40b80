package config

import (
	"strings"
	"testing"
)

const someSecret = "0123456789abcdef"

func TestSecretsLoseTheirTrailingNewline(t *testing.T) {
	secrets := 0
	for i, s := range new(Config).settings() {
		if _, ok := s.value.Interface().(Secret); !ok {
			continue
		}
		secrets++
		for _, end := range []string{"\n", "\r\n"} {
			c, _, err := parse(t, nil, []string{envName(s.name) + "=" + someSecret + end}, "")
			if got := c.settings()[i].value.String(); err != nil || got != someSecret {
				t.Errorf("%s with %q: got %q, %v", s.name, end, got, err)
			}
		}
	}
	if secrets < 6 {
		t.Errorf("only %d secret settings were found", secrets)
	}

	t.Setenv("KEY_SECRET", someSecret+"\n")
	t.Setenv("YDB_ACCESS_TOKEN_CREDENTIALS", someSecret+"\n")
	c, _, err := parse(t, []string{"--config", "{file}", "--ydb", "grpc://localhost:1/local"}, nil, `
auth:
  mode: sigv4
  keys:
    - {access_key_id: A, secret_env: KEY_SECRET}
    - {access_key_id: B, secret: "`+someSecret+`\n"}`)
	if err == nil {
		c, err = c.Resolved()
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, got := range []Secret{c.Auth.Keys[0].Secret, c.Auth.Keys[1].Secret, c.YDBToken} {
		if got != someSecret {
			t.Errorf("got the secret %q", string(got))
		}
	}
}

func TestNewlineAloneDoesNotTurnTheAdminTokenOff(t *testing.T) {
	c, _, err := parse(t, nil, []string{"SQSGATE_ADMIN_TOKEN=\n"}, "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Resolved(); err == nil || !strings.Contains(err.Error(), "--admin-token: want 16") {
		t.Errorf("got the error %v", err)
	}
}
