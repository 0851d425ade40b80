package publisher_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/publisher"
)

// responder stands in for the network under the real SDK, so that the errors have their real types.
type responder func(*http.Request) (*http.Response, error)

func (r responder) Do(request *http.Request) (*http.Response, error) { return r(request) }

func sdkClient(r responder) *sqs.Client {
	return sqs.New(sqs.Options{Region: "us-east-1", BaseEndpoint: aws.String("http://gateway"), HTTPClient: r, RetryMaxAttempts: 9})
}

func respond(status int, body string) responder {
	return func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: status, Header: http.Header{}, ContentLength: -1, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
}

func silence(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func disconnect(*http.Request) (*http.Response, error) { return nil, io.EOF }

// rejectClock responds as a server whose clock is an hour ahead.
func rejectClock(r *http.Request) (*http.Response, error) {
	response, err := respond(403, `{"__type":"SignatureDoesNotMatch"}`)(r)
	response.Header.Set("Date", time.Now().Add(time.Hour).UTC().Format(http.TimeFormat))
	return response, err
}

func TestWhichFailuresAreRetried(t *testing.T) {
	for name, test := range map[string]struct {
		first responder
		want  string // in the error; empty if the request is retried
	}{
		"throttled":                  {first: respond(403, `{"__type":"RequestThrottled"}`)},
		"throttled by KMS":           {first: respond(400, `{"__type":"KmsThrottled"}`)},
		"throttled by KMS, old code": {first: respond(400, `{"__type":"KMS.ThrottlingException"}`)},
		"408":                        {first: respond(408, "")},
		"429":                        {first: respond(429, "<html>")},
		"503":                        {first: respond(503, `{"__type":"ServiceUnavailable"}`)},
		"507":                        {first: respond(507, "<html>")},
		"disconnected":               {first: disconnect},
		"silent":                     {first: silence},
		"clock skew":                 {first: rejectClock},
		"truncated response":         {first: respond(200, `{"Successful":[`)},
		"no result":                  {first: respond(200, `{}`)},
		"denied":                     {first: respond(403, `{"__type":"AccessDenied"}`), want: "AccessDenied"},
		"missing queue":              {first: respond(400, `{"__type":"QueueDoesNotExist"}`), want: "QueueDoesNotExist"},
		"redirected":                 {first: respond(301, ""), want: "301"},
		"413":                        {first: respond(413, "<html>"), want: "413"},
		"wrong checksum":             {first: respond(200, `{"Successful":[{"Id":"0","MD5OfMessageBody":"0"}]}`), want: "checksum"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				requests := 0
				client := sdkClient(func(r *http.Request) (*http.Response, error) {
					if header := r.Header.Get("Amz-Sdk-Request"); !strings.HasPrefix(header, "attempt=1; max=1") {
						t.Errorf("the SDK reports %q, want only one attempt", header)
					}
					requests++
					if requests == 1 {
						return test.first(r)
					}
					return respond(200, `{"Successful":[{"Id":"0"}]}`)(r)
				})
				p, err := publisher.Open(t.Context(), publisher.Options{Client: client, QueueURL: "q"})
				testcheck.Must(t, err)

				_, err = p.Publish(t.Context(), message("a0"))
				if test.want != "" {
					expectText(t, err, test.want)
					return
				}
				expectIs(t, err, nil)
				expectEqual(t, "requests", requests, 2)
			})
		})
	}
}

func TestMissingCredentialsFailAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		missing := errors.New("no credentials")
		opts := sdkClient(disconnect).Options()
		opts.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return aws.Credentials{}, missing })
		p, err := publisher.Open(t.Context(), publisher.Options{Client: sqs.New(opts), QueueURL: "q"})
		testcheck.Must(t, err)

		begin := time.Now()
		_, err = p.Publish(t.Context(), message("a0"))
		expectIs(t, err, missing)
		expectEqual(t, "the duration", time.Since(begin), 0)
	})
}
