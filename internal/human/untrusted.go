package human

import (
	"crypto/x509"
	"fmt"
	"strings"
)

// ExplainUntrusted adds the remedy to an error about a certificate from an unknown CA, and returns any other error
// unchanged. setting names the place for the CA's file. It compares texts, because some clients do not wrap the cause.
func ExplainUntrusted(err error, setting string) error {
	if err == nil || !strings.Contains(err.Error(), x509.UnknownAuthorityError{}.Error()) {
		return err
	}
	return fmt.Errorf("%w; to trust a private CA, name its certificate file in %s", err, setting)
}
