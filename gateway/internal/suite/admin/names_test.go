package admin_test

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/teststack"
)

func TestAdminAPIExplainsAURLOrAnARN(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("dead", nil)
		for name, want := range map[string]string{
			s.CreateQueue("q", nil):                "is a URL; pass the queue's name",
			"arn:aws:sqs:us-east-1:000000000000:q": "is an ARN; pass the queue's name",
			"missing":                              "does not exist",
		} {
			for _, route := range []string{"", "/messages", "/replays"} {
				if got := s.AdminGet(url.PathEscape(name)+route, http.StatusNotFound, nil); !strings.Contains(got, want) {
					t.Errorf("%s%s: %s", name, route, got)
				}
			}

			if got := s.AdminGet("dead/replay-preview?all=true&to="+url.QueryEscape(name), http.StatusBadRequest, nil); !strings.Contains(got, want) {
				t.Errorf("a replay to %s: %s", name, got)
			}
			_, err := s.Server.Overview().EditMessages(t.Context(), "dead", admin.Edit{Action: "redrive", To: name, All: true})
			if !errors.Is(err, admin.ErrInvalidQuery) || !strings.Contains(err.Error(), want) {
				t.Errorf("a redrive to %s: %v", name, err)
			}
		}
	})
}
