package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"sqsgate/cmd/internal/migrate"
)

// A request of a check fails at one end. Nothing may be moved, because both ends could be one topic.
func TestMoveStopsAfterAFailedCheck(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q", nil)
	from.sendBody("q", "m1")
	to.create("q", nil)

	for _, c := range []struct{ end, action, request, want string }{
		{"source", "GetQueueAttributes", `["YdbPartitionWriteSpeedBytes"]`, "did not say whether it is a sqsgate"},
		{"source", "ListQueueTags", "", "could not be compared"},
		{"target", "SetQueueAttributes", "YdbMaxActivePartitions", "comparing the topics"},
		{"target", "", "Action=ListTopics", "listing the target's SNS topics"},
	} {
		for _, status := range []int{http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusServiceUnavailable} {
			ends := map[string]*endpoint{}
			for name, s := range map[string]*server{"source": from, "target": to} {
				e := s.filtered(func(action, request string) (int, string) {
					if name == c.end && action == c.action && strings.Contains(request, c.request) {
						return status, ""
					}
					return 0, ""
				}).endpoint
				e.kind = sqsgateServer
				e.urls["q"] = aws.String(s.url + "/000000000000/q")
				ends[name] = e
			}

			plan := new(migrate.Plan)
			plan.Add("q", nil, nil)
			wantError(t, moveAll(t.Context(), plan, ends["source"], ends["target"], false, io.Discard), c.want)
		}
	}

	to.wantBodies("q", "")
	from.wantBodies("q", "m1")
}

// Only another server may reject the settings of a topic. Taking a sqsgate for one would skip the comparison of the topics.
func TestMoveStopsIfAKnownSqsgateRejectsTheCheck(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q", nil)
	from.sendBody("q", "m1")
	to.create("q", nil)

	source := from.without("YdbPartitionWriteSpeedBytes").endpoint
	source.kind = sqsgateServer
	source.urls["q"] = aws.String(from.url + "/000000000000/q")
	target := to.without().endpoint
	target.kind = sqsgateServer
	target.urls["q"] = aws.String(to.url + "/000000000000/q")

	plan := new(migrate.Plan)
	plan.Add("q", nil, nil)
	wantError(t, moveAll(t.Context(), plan, source, target, false, io.Discard), "did not say whether it is a sqsgate")

	to.wantBodies("q", "")
	from.wantBodies("q", "m1")
}
