package human

import (
	"crypto/x509"
	"fmt"
	"strings"
)

// ExplainUntrusted adds the remedy to an error about a certificate from an unknown CA, and returns any other error
// unchanged. setting names the place for the CA's file. It compares texts, because some clients do not wrap the cause.
func ExplainUntrusted(err error, setting string) error {
	if err == nil || !isUntrusted(err.Error()) {
		return err
	}
	return fmt.Errorf("%w; to trust a private CA, name its certificate file in %s", err, setting)
}

// isUntrusted reports whether the text of an error is about a certificate from an unknown CA. On macOS, Go passes on
// two texts of the system's verifier: one for a chain that lacks its root, and one for a certificate that breaks
// Apple's rules, such as a validity of over 825 days. Those rules do not apply to a CA from a file.
func isUntrusted(text string) bool {
	return strings.Contains(text, x509.UnknownAuthorityError{}.Error()) ||
		strings.Contains(text, "certificate is not trusted") ||
		strings.Contains(text, "certificate is not standards compliant")
}
