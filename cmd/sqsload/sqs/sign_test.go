package sqs

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// Signatures match the SDK's, including across midnight.
func TestSigner(t *testing.T) {
	for _, token := range []string{"", "session/token+="} {
		env := map[string]string{"AWS_ACCESS_KEY_ID": "AKID", "AWS_SECRET_ACCESS_KEY": "secret/+", "AWS_SESSION_TOKEN": token, "AWS_REGION": "eu-west-3"}
		at := time.Date(2026, 12, 31, 23, 59, 59, 0, time.UTC)
		sign, err := newSigner(func(name string) string { return env[name] }, func() time.Time { return at })
		if err != nil {
			t.Fatal(err)
		}
		for _, payload := range []string{"{}", strings.Repeat("x", 5000), ""} {
			head, err := sign([]byte("Before: 1\r\n"), "127.0.0.1:9324", "AmazonSQS.SendMessage", []byte(payload))
			if err != nil {
				t.Fatal(err)
			}
			want := reference(t, env, at, payload)
			for _, name := range []string{"Authorization", "X-Amz-Date", "X-Amz-Security-Token"} {
				line := "\r\n" + name + ": " + want.Get(name) + "\r\n"
				if want.Get(name) != "" && !bytes.Contains(head, []byte(line)) {
					t.Errorf("no %q in %q", line, head)
				}
			}
			at = at.Add(time.Second)
		}
	}
	if _, err := NewSigner(func(string) string { return "" }); !errors.Is(err, errNoCredentials) {
		t.Errorf("without keys: %v", err)
	}
}

// reference signs with the SDK.
func reference(t *testing.T, env map[string]string, at time.Time, payload string) http.Header {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://127.0.0.1:9324/", nil) // a length would be signed as well
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", contentType)
	r.Header.Set("X-Amz-Target", "AmazonSQS.SendMessage")
	keys := aws.Credentials{AccessKeyID: env["AWS_ACCESS_KEY_ID"], SecretAccessKey: env["AWS_SECRET_ACCESS_KEY"], SessionToken: env["AWS_SESSION_TOKEN"]}
	hash := sha256.Sum256([]byte(payload))
	if err := v4.NewSigner().SignHTTP(t.Context(), keys, r, hex.EncodeToString(hash[:]), "sqs", env["AWS_REGION"], at); err != nil {
		t.Fatal(err)
	}
	return r.Header
}

func BenchmarkSigner(b *testing.B) {
	sign, err := NewSigner(func(string) string { return "key" })
	if err != nil {
		b.Fatal(err)
	}
	head, payload := make([]byte, 0, 2048), bytes.Repeat([]byte("x"), 1100)
	for b.Loop() {
		if _, err := sign(head, "127.0.0.1:9324", "AmazonSQS.SendMessage", payload); err != nil {
			b.Fatal(err)
		}
	}
}
