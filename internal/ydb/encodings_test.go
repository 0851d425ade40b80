package ydb

import (
	"testing"

	"sqsgate/internal/certs/testca"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb/cloud"
)

func TestFilesWithAByteOrderMark(t *testing.T) {
	const unused = "127.0.0.1:1" // CheckOptions connects to nothing
	ca := testca.New()
	pair := ca.Issue("client")
	account := serviceAccountKey(t)

	testcheck.InEachEncoding(t, func(t *testing.T, save func(string) string) {
		for _, o := range []Options{
			{ServiceAccountKeyFile: save(account), IAMEndpoint: unused, Cloud: cloud.Logins{}},
			{OAuth2KeyFile: save(oauth2Key("http://" + unused))},
			{CAFile: save(string(ca.PEM)), CertFile: save(string(pair.Cert)), KeyFile: save(string(pair.Key))},
		} {
			o.DSN = "grpcs://" + unused + "/local"
			testcheck.Must(t, CheckOptions(o))
		}

		file := save("hush\r\n")
		if token, err := tokenFile(file).Token(t.Context()); token != "hush" {
			t.Errorf("got the token %q and %v, want hush", token, err)
		}

		login := passwordLogin{file: file}
		login.readFile()
		if login.password != "hush" {
			t.Errorf("got the password %q, want hush", login.password)
		}
	})
}
