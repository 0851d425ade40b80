package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/internal/testing/testcheck"
)

// newSTS returns the URL of an STS server that lets every caller assume a role.
func newSTS(t *testing.T) string {
	const response = `<%[1]sResponse><%[1]sResult><Credentials>
		<AccessKeyId>role</AccessKeyId><SecretAccessKey>role</SecretAccessKey><SessionToken>role</SessionToken>
		<Expiration>2999-01-01T00:00:00Z</Expiration>
		</Credentials></%[1]sResult></%[1]sResponse>`

	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, response, r.FormValue("Action")) // The client reports a failed write.
	}))
	t.Cleanup(web.Close)
	return web.URL
}

// useProfile makes the AWS configuration a file in which the profile "work" has these settings.
func useProfile(t *testing.T, settings ...string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "config")
	text := "[profile work]\nregion = us-east-1\n" + strings.Join(settings, "\n") + "\n"

	testcheck.Must(t, os.WriteFile(file, []byte(text), 0o600))
	t.Setenv("AWS_CONFIG_FILE", file)
}

func TestURLsOverrideThePreferredHostVariant(t *testing.T) {
	const (
		key  = "aws_access_key_id = test\naws_secret_access_key = test\n"
		role = "role_arn = arn:aws:iam::000000000000:role/import\n"
	)
	token := filepath.Join(t.TempDir(), "token")
	testcheck.Must(t, os.WriteFile(token, []byte("token"), 0o600))
	logins := map[string]string{
		"key":          key,
		"role":         role + "source_profile = work\n" + key,
		"web identity": role + "web_identity_token_file = " + token,
	}

	from, to := newServer(t, ""), newServer(t, "")
	from.createTopic("news", nil)
	t.Setenv("AWS_ENDPOINT_URL_STS", newSTS(t)) // The SDK ignores the general endpoint_url when it assumes a role.

	// check sends a request with each of the clients: SQS and SNS at the source, and SQS at the target.
	check := func(t *testing.T) {
		flags := migrate.Flags{Source: from.url, FromProfile: "work", To: to.url, ToProfile: "work"}
		stdout, stderr, err := runImport(t, flags)
		if err != nil || !strings.Contains(stdout, "news") {
			t.Errorf("the source: got %v and the output %q, want the topic news; notes: %s", err, stdout, stderr)
		}

		target, err := connectTarget(t.Context(), &flags)
		testcheck.Must(t, err)
		if _, err := target.ListQueues(t.Context(), new(sqs.ListQueuesInput)); err != nil {
			t.Errorf("the target: %v", err)
		}
	}

	for name, login := range logins {
		for _, preference := range []string{"use_dualstack_endpoint", "use_fips_endpoint"} {
			t.Run(name+"/"+preference+"/profile", func(t *testing.T) {
				useProfile(t, login, preference+" = true")
				check(t)
			})
			t.Run(name+"/"+preference+"/variable", func(t *testing.T) {
				useProfile(t, login)
				t.Setenv("AWS_"+strings.ToUpper(preference), "true")
				check(t)
			})
		}
	}
}

func TestAmazonsSTSKeepsThePreferredHostVariant(t *testing.T) {
	want := sts.EndpointResolverOptions{
		UseDualStackEndpoint: aws.DualStackEndpointStateEnabled,
		UseFIPSEndpoint:      aws.FIPSEndpointStateEnabled,
	}
	options := sts.Options{EndpointOptions: want}

	ignoreSTSHostVariants(&options)

	if options.EndpointOptions != want {
		t.Errorf("got %+v, want %+v", options.EndpointOptions, want)
	}
}
