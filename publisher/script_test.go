package publisher_test

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	"go.uber.org/goleak"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/publisher"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const roundTrip = 20 * time.Millisecond

var (
	errThrottled = &types.RequestThrottled{}
	errDenied    = &smithy.GenericAPIError{Code: "AccessDenied", Fault: smithy.FaultClient}
)

// attempt is a request that a scripted client has received.
type attempt struct {
	number  int // from 1
	at      time.Time
	entries []types.SendMessageBatchRequestEntry
}

// bodies returns the bodies without their padding.
func (a attempt) bodies() (bodies []string) {
	for _, e := range a.entries {
		bodies = append(bodies, strings.TrimSpace(*e.MessageBody))
	}
	return bodies
}

func (a attempt) has(body string) bool { return slices.Contains(a.bodies(), body) }

// reply is a scripted response. The zero value stores every entry.
type reply struct {
	takes  time.Duration // the default is roundTrip
	silent bool
	err    error
	failed map[string]string // error codes by body; all but InternalError have SenderFault
}

// scripted is a client whose responses a test chooses. Package e2e/libraries tests with the gateway.
type scripted struct {
	publisher.SQS
	t      *testing.T
	script func(attempt) reply // may be nil

	mu       sync.Mutex
	attempts []attempt
}

// bubble runs test in virtual time.
func bubble(t *testing.T, test func(t *testing.T, c *scripted)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		testsize.LimitVirtualTime(t)
		test(t, &scripted{t: t})
	})
}

// open returns a Publisher, and checks at the end of the test that it holds nothing.
func (c *scripted) open(opts publisher.Options) *publisher.Publisher {
	opts.Client = c
	p, err := publisher.Open(c.t.Context(), opts)
	testcheck.Must(c.t, err)

	c.t.Cleanup(func() {
		testcheck.Elapse(100 * time.Millisecond) // a failed request counts for that long
		expectIdle(c.t, p)
	})
	return p
}

func (c *scripted) SendMessageBatch(ctx context.Context, in *sqs.SendMessageBatchInput, _ ...func(*sqs.Options)) (*sqs.SendMessageBatchOutput, error) {
	a := c.record(in)
	var r reply
	if c.script != nil {
		r = c.script(a)
	}

	arrived := time.After(cmp.Or(r.takes, roundTrip))
	if r.silent {
		arrived = nil
	}
	select {
	case <-arrived:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if r.err != nil {
		return nil, r.err
	}

	out := new(sqs.SendMessageBatchOutput)
	for i, body := range slices.Backward(a.bodies()) { // SQS promises no order of results
		id := in.Entries[i].Id
		if code := r.failed[body]; code != "" {
			out.Failed = append(out.Failed, types.BatchResultErrorEntry{Id: id, Code: &code, SenderFault: code != "InternalError"})
			continue
		}
		out.Successful = append(out.Successful, types.SendMessageBatchResultEntry{
			Id: id, MessageId: aws.String("id-" + body), SequenceNumber: aws.String("number-" + body),
		})
	}
	return out, nil
}

func (c *scripted) record(in *sqs.SendMessageBatchInput) attempt {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := attempt{number: len(c.attempts) + 1, at: time.Now(), entries: in.Entries}
	c.attempts = append(c.attempts, a)
	return a
}

func (c *scripted) all() []attempt {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.attempts)
}

// expectBatches compares the bodies of all requests, in the form "a0 | a1 b0".
func (c *scripted) expectBatches(want string) {
	c.t.Helper()
	var batches []string
	for _, a := range c.all() {
		batches = append(batches, strings.Join(a.bodies(), " "))
	}
	if got := strings.Join(batches, " | "); got != want {
		c.t.Errorf("the batches are\n%s, want\n%s", got, want)
	}
}

// replies returns a script that chooses by the request's number.
func replies(byNumber map[int]reply) func(attempt) reply {
	return func(a attempt) reply { return byNumber[a.number] }
}

func always(r reply) func(attempt) reply {
	return func(attempt) reply { return r }
}

// message returns a message whose group is the first letter of its body.
func message(body string) publisher.Message {
	return publisher.Message{Body: body, GroupID: body[:1]}
}

// padded returns a message of the given size.
func padded(body string, size int) publisher.Message {
	return message(body + strings.Repeat(" ", size-len(body)))
}

// words yields a message for each word.
func words(bodies string) iter.Seq[publisher.Message] {
	all := strings.Fields(bodies)
	return generate(len(all), func(i int) publisher.Message { return message(all[i]) })
}

// series returns words such as "a0 a1 a2".
func series(group string, first, last int) string {
	var bodies []string
	for i := first; i <= last; i++ {
		bodies = append(bodies, group+strconv.Itoa(i))
	}
	return strings.Join(bodies, " ")
}

func generate(count int, at func(i int) publisher.Message) iter.Seq[publisher.Message] {
	return func(yield func(publisher.Message) bool) {
		for i := range count {
			if !yield(at(i)) {
				return
			}
		}
	}
}

// inOwnGroup returns a message that shares its group with no other index.
func inOwnGroup(i int) publisher.Message {
	return publisher.Message{Body: strconv.Itoa(i), GroupID: strconv.Itoa(i)}
}

// start calls Publish in the background, and returns when the Publisher has accepted the message.
func start(ctx context.Context, p *publisher.Publisher, body string) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := p.Publish(ctx, message(body))
		result <- err
	}()
	synctest.Wait()
	return result
}

func publishAll(t *testing.T, p *publisher.Publisher, messages iter.Seq[publisher.Message]) {
	t.Helper()
	_, err := p.PublishAll(t.Context(), messages)
	testcheck.Must(t, err)
}

func expectIdle(t *testing.T, p *publisher.Publisher) {
	t.Helper()
	synctest.Wait()
	if held := p.Held(); held != 0 {
		t.Errorf("the Publisher holds %d groups, turns and requests, want none", held)
	}
}

func expectIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

func expectNotSent(t *testing.T, err error, want bool) {
	t.Helper()
	if errors.Is(err, publisher.ErrNotSent) != want {
		t.Errorf("got the error %v, want ErrNotSent: %t", err, want)
	}
}

func expectCode(t *testing.T, err error, want string) {
	t.Helper()
	if api, ok := errors.AsType[smithy.APIError](err); !ok || api.ErrorCode() != want {
		t.Errorf("got the error %v, want the code %s", err, want)
	}
}

func expectText(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}

func expectEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
