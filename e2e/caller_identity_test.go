//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go/aws"
	"github.com/aws/aws-sdk-go/aws/credentials"
	"github.com/aws/aws-sdk-go/aws/session"
	"github.com/aws/aws-sdk-go/service/sts"

	"sqsgate/internal/testing/testcheck"
)

func TestGetCallerIdentity(t *testing.T) {
	t.Parallel()
	identity := func(d *Deployment, id, secret string) (string, error) {
		t.Helper()
		s, err := session.NewSession(&aws.Config{
			Endpoint:    aws.String(d.Endpoint()),
			Region:      aws.String("eu-west-3"),
			Credentials: credentials.NewStaticCredentials(id, secret, ""),
			HTTPClient:  d.HTTPClient(t),
			MaxRetries:  aws.Int(0),
		})
		testcheck.Must(t, err)

		out, err := sts.New(s).GetCallerIdentityWithContext(t.Context(), &sts.GetCallerIdentityInput{})
		return strings.Join(aws.StringValueSlice([]*string{out.Account, out.Arn, out.UserId}), " "), err
	}

	d := newDeployment(t, embedded)
	if got, err := identity(d, "any", "any"); err != nil || got != "000000000000 arn:aws:iam::000000000000:root 000000000000" {
		t.Errorf("without authentication: %q, %v", got, err)
	}

	keys := filepath.Join(t.TempDir(), "keys.json")
	const content = `{"keys":[{"access_key_id":"test","secret":"test"},{"access_key_id":"SENDER","secret":"hush-sender","actions":["SendMessage"]}]}`
	testcheck.Must(t, os.WriteFile(keys, []byte(content), 0o600))

	d = newDeployment(t, embedded, "--auth-mode=sigv4", "--auth-keys-file", keys)
	if got, err := identity(d, "SENDER", "hush-sender"); err != nil || got != "000000000000 arn:aws:iam::000000000000:user/SENDER SENDER" {
		t.Errorf("a key that may only send: %q, %v", got, err)
	}
	if _, err := identity(d, "SENDER", "wrong"); err == nil || !strings.Contains(err.Error(), "SignatureDoesNotMatch") {
		t.Errorf("a wrong secret: %v", err)
	}
}
