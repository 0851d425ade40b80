package ydb

import (
	"testing"
	"time"
)

func TestTLSMistakesNameTheirRemedy(t *testing.T) {
	t.Parallel()
	plain := new(issuer).serveGRPC(t, &server{}, nil)
	secure := new(issuer).serveGRPC(t, &server{}, newSelfSigned(t, "127.0.0.1", time.Hour).serverConfig())

	for address, remedy := range map[string]string{
		"grpc://" + secure:  "begin the address with grpcs://",
		"grpcs://" + plain:  "a port without TLS needs grpc://",
		"grpcs://" + secure: "--ydb-ca-file",
	} {
		wantNotReady(t, dial(t, Options{DSN: address + "/local"}), remedy)
		wantNotReady(t, dial(t, Options{DSN: address + "/local", User: t.Name(), Password: "hush"}), remedy)
	}
}
