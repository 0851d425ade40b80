package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/internal/testing/testcheck"
)

func TestUntrustedServerNamesTheVariable(t *testing.T) {
	web := httptest.NewTLSServer(http.NotFoundHandler())
	defer web.Close()

	target, err := connectTarget(t.Context(), &migrate.Flags{To: web.URL})
	testcheck.Must(t, err)

	_, err = target.ListQueues(t.Context(), nil, func(o *sqs.Options) { o.Retryer = aws.NopRetryer{} })
	if err == nil || !strings.Contains(printableError{err}.Error(), "AWS_CA_BUNDLE") {
		t.Errorf("got %v", err)
	}
}
