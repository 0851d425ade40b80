package certs

import (
	"crypto/x509"
	"testing"

	"sqsgate/internal/certs/testca"
	"sqsgate/internal/testing/testcheck"
)

func TestFilesWithAByteOrderMark(t *testing.T) {
	ca := testca.New()
	pair := ca.Issue("client")
	testcheck.InEachEncoding(t, func(t *testing.T, save func(string) string) {
		config, err := Client(Files{Cert: save(string(pair.Cert)), Key: save(string(pair.Key)), CA: save(string(ca.PEM))})
		testcheck.Must(t, err)
		own, err := config.GetClientCertificate(nil)
		testcheck.Must(t, err)

		_, err = own.Leaf.Verify(x509.VerifyOptions{Roots: config.RootCAs})
		testcheck.Must(t, err)
	})
}
