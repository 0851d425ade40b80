package main

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/google/go-cmp/cmp"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
)

const stubARN = "arn:aws:sqs:us-east-1:000000000000:"

var (
	jobsSettings = values{api.AttrVisibilityTimeout: "45", api.AttrDelaySeconds: "0", api.AttrMaximumMessageSize: "2048"}
	jobsPolicy   = values{api.AttrRedrivePolicy: migrate.RedrivePolicy(stubARN+"dead", 3)}
	raisedPolicy = values{api.AttrRedrivePolicy: migrate.RedrivePolicy(stubARN+"dead", api.MaxReceiveCount)}
)

// jobsStub has the queue jobs with one message and a redrive policy, and records its SetQueueAttributes requests.
type jobsStub struct {
	*stub
	requests []values
}

// newJobsStub imitates GoAWS if resets is true. Once a request is applied, succeeds gets its number, starting at 1.
func newJobsStub(t *testing.T, resets bool, succeeds func(request int) bool) *jobsStub {
	jobs := &stubQueue{path: "/000000000000/jobs", attributes: values{api.AttrArn: stubARN + "jobs"}, messages: []object{stubMessage("job", nil)}}
	maps.Copy(jobs.attributes, jobsSettings)
	maps.Copy(jobs.attributes, jobsPolicy)

	s := new(jobsStub)
	jobs.set = func(attributes values) bool {
		if resets {
			for name := range jobsSettings {
				jobs.attributes[name] = "0"
			}
		}
		maps.Copy(jobs.attributes, attributes)

		s.requests = append(s.requests, attributes)
		return succeeds(len(s.requests))
	}
	s.stub = newStub(t, jobs, &stubQueue{path: "/000000000000/dead", attributes: values{api.AttrArn: stubARN + "dead"}})
	return s
}

func alwaysSucceeds(int) bool { return true }

func (s *jobsStub) wantRequests(t *testing.T, want ...values) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()

	if diff := cmp.Diff(want, s.requests); diff != "" {
		t.Errorf("the SetQueueAttributes requests (-want +got):\n%s", diff)
	}
}

func TestMoveRestoresOnlyAttributesThatWereReset(t *testing.T) {
	for resets, want := range map[bool][]values{
		false: {raisedPolicy, jobsPolicy},
		true:  {raisedPolicy, jobsSettings, jobsPolicy, jobsSettings},
	} {
		from, to := newJobsStub(t, resets, alwaysSucceeds), newServer(t, "")
		first, _, err := moveMessages(t.Context(), from.server, to)
		testcheck.Must(t, err)
		from.wantRequests(t, want...)

		second, _, err := moveMessages(t.Context(), from.server, to)
		testcheck.Must(t, err)
		if diff := cmp.Diff(first, second); diff != "" {
			t.Errorf("the printed configuration (-first +second):\n%s", diff)
		}
	}
}

func TestInterruptedMoveRestoresAttributes(t *testing.T) {
	for interruptedAt, want := range map[int][]values{
		1: {raisedPolicy, jobsSettings},
		3: {raisedPolicy, jobsSettings, jobsPolicy, jobsSettings},
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		t.Cleanup(interrupt)
		to := newServer(t, "")
		from := newJobsStub(t, true, func(request int) bool {
			if request == interruptedAt {
				interrupt()
			}
			return true
		})

		if _, _, err := moveMessages(ctx, from.server, to); !errors.Is(err, errInterrupted) {
			t.Fatalf("request %d: got %v", interruptedAt, err)
		}
		from.wantRequests(t, want...)

		stdout, _, err := moveMessages(t.Context(), from.server, to)
		testcheck.Must(t, err)
		if moved := len(to.drain("jobs")); moved != 1 || !strings.Contains(stdout, `VisibilityTimeout: "45"`) {
			t.Errorf("request %d: %d messages were moved, and the second run printed:\n%s", interruptedAt, moved, stdout)
		}
	}
}

// stallingClient responds to the first request with a queue's attributes, and to no later one.
type stallingClient struct{ requests int }

func (c *stallingClient) Do(r *http.Request) (*http.Response, error) {
	c.requests++
	if c.requests == 1 {
		body := strings.NewReader(`{"Attributes": {"VisibilityTimeout": "45"}}`)
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(body)}, nil
	}

	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestInterruptionAtAStalledSourceReportsTheAttributes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &endpoint{Client: sqs.New(sqs.Options{Region: api.DefaultRegion, HTTPClient: new(stallingClient)})}
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, interrupt)
		began := time.Now()

		err := source.setAttributes(ctx, new("jobs"), raisedPolicy)

		wantError(t, withoutInterruption(err), `VisibilityTimeout = "45"`)
		if took, want := time.Since(began), time.Second+2*interruptGrace; took != want {
			t.Errorf("the change took %v, want %v", took, want)
		}
	})
}

func TestFailedChangeOfAttributesStopsTheMove(t *testing.T) {
	for failedAt, want := range map[int]string{
		1: "allow SetQueueAttributes at the source",
		2: `make sure that it has DelaySeconds = "0", MaximumMessageSize = "2048", VisibilityTimeout = "45"`,
	} {
		from := newJobsStub(t, true, func(request int) bool { return request != failedAt })
		_, _, err := moveMessages(t.Context(), from.server, newServer(t, ""))

		if err == nil || !strings.Contains(err.Error(), want) || from.deletedBodies() != "" {
			t.Errorf("request %d: got %v, and deleted %q", failedAt, err, from.deletedBodies())
		}
		from.wantRequests(t, raisedPolicy, jobsSettings)
	}
}

func TestTargetKeepsItsAttributes(t *testing.T) {
	to := newJobsStub(t, true, alwaysSucceeds)
	target := newEndpoint(aws.Config{Credentials: placeholderCredentials()}, to.url)
	target.urls["jobs"] = new(to.url + "/000000000000/jobs")

	policy := values{api.AttrRedriveAllowPolicy: `{"redrivePermission":"denyAll"}`}
	plan := new(migrate.Plan)
	plan.Add("jobs", policy, nil)
	testcheck.Must(t, target.setPolicies(t.Context(), plan, plan.Find("jobs")))

	to.wantRequests(t, policy, jobsSettings)
}

// The Policy applies only once it has the target's ARN.
func TestPolicyThatDeniesTheCommandStopsOnlyItsQueue(t *testing.T) {
	from, to := newServer(t, "eu-west-1"), newServer(t, "")
	from.create("locked", values{api.AttrPolicy: `{"Statement":[{"Effect":"Deny","Principal":"*","Action":"sqs:*",` +
		`"Resource":"arn:aws:sqs:eu-west-1:000000000000:locked","Condition":{"Bool":{"aws:SecureTransport":"false"}}}]}`})
	from.create("open", nil)
	from.sendBody("open", "job")

	var applies atomic.Bool
	enforcing := to.filtered(func(action, request string) (int, string) {
		if applies.Load() && strings.Contains(request, "/locked") {
			return http.StatusForbidden, `{"__type":"com.amazon.coral.service#AccessDeniedException"}`
		}
		if action == "SetQueueAttributes" {
			applies.Store(true)
		}
		return 0, ""
	})
	_, _, err := moveMessages(t.Context(), from, enforcing)

	wantError(t, err, "AccessDenied")
	if errors.Is(err, errMaybeReset) {
		t.Errorf("the denial is reported as a reset: %v", err)
	}
	wantSame(t, "the number of moved messages", len(to.drain("open")), 1)
}
