package human

import (
	"crypto/x509"
	"errors"
	"testing"
)

func TestExplainUntrusted(t *testing.T) {
	const remedy = "; to trust a private CA, name its certificate file in --ca-file"

	for text, want := range map[string]string{
		x509.UnknownAuthorityError{}.Error():                     remedy,
		"x509: “gateway” certificate is not trusted":             remedy,
		"x509: “gateway” certificate is not standards compliant": remedy,
		"x509: certificate is not valid for any names":           "",
		"x509: “gateway” certificate is revoked":                 "",
	} {
		cause := errors.New("tls: failed to verify certificate: " + text)
		got := ExplainUntrusted(cause, "--ca-file")

		if !errors.Is(got, cause) || got.Error() != cause.Error()+want {
			t.Errorf("got %q, want %q", got, cause.Error()+want)
		}
	}

	if err := ExplainUntrusted(nil, "--ca-file"); err != nil {
		t.Errorf("got %v without an error", err)
	}
}
