package catalog_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/topicd"
)

func TestRejectionNamesTheLimitOfYDB(t *testing.T) {
	t.Parallel()
	const (
		speed          = "YdbPartitionWriteSpeedBytes"
		retentionLimit = " exceeds YDB's limit of 2678400 seconds (31 days)"
		speedLimit     = " exceeds YDB's limit of 52428800 bytes per second (50 MiB/s)"
	)
	onProfiles(t, func(t *testing.T, s *server) {
		wantReason := func(request string, err error, want string) {
			t.Helper()
			class, details := broker.Classify(err)
			if class != broker.SettingsRejected || !strings.HasPrefix(fmt.Sprint(details...), want+"; ") {
				t.Errorf("%s: class %d with %q (%v), want the reason %q", request, class, details, err, want)
			}
		}
		create := func(c *catalog.Catalog, name string, a attributes) (err error) {
			req := catalog.CreateRequest{Name: name, Attributes: a}
			if snsentry.Is(name) {
				_, _, err = c.SNS().Create(s.ctx(), req, "")
			} else {
				_, _, err = c.Create(s.ctx(), req)
			}
			return err
		}
		c, _ := s.gateway(nil)
		s.createWith(c, "highest", attributes{all: "2678400", speed: "52428800"})
		s.createTopic("/local/theirs", "reader")
		for _, test := range []struct {
			asked attributes
			want  string
		}{
			{attributes{all: "2678401"}, all + retentionLimit},
			{attributes{speed: "52428801"}, speed + speedLimit},
		} {
			for _, name := range []string{"new", "theirs", snsentry.Topic("events")} {
				wantReason("creating "+name, create(c, name, test.asked), test.want)
			}
			_, err := c.SetAttributes(s.ctx(), "highest", test.asked)
			wantReason("setting", err, test.want)
		}
		err := create(c, "both", attributes{all: "2678401", speed: "52428801"})
		wantReason("creating with both", err, all+retentionLimit+", and "+speed+speedLimit)

		long, _ := s.gateway(func(o *catalog.Options) { o.TopicRetention = 32 * 24 * time.Hour })
		const flag = "the gateway's --topic-retention"
		wantReason("creating with the default", create(long, "plain", nil), flag+retentionLimit)
		_, err = long.SetAttributes(s.ctx(), "highest", attributes{all: ""})
		wantReason("returning to the default", err, flag+retentionLimit)
	}, topicd.ProfileNewest, topicd.ProfileMain)
}
