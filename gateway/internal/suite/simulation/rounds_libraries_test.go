package simulation_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/balancers"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"google.golang.org/grpc"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/publisher"
	"sqsgate/topicclient"
	"sqsgate/worker"
)

// roundConsumer is the consumer with which topicclient reads.
const roundConsumer = "analytics"

// libraries is the state of the application that uses topicclient.
type libraries struct {
	driver *sdk.Driver
	writer *topicclient.Writer
	// positions has the partition and the offset of each message that the reader has got.
	positions [][2]int64
}

func libraryCalls(n roundNames) []roundCall {
	calls := []roundCall{
		act("topicclient writes", func(r *round) { r.write(withSharedID(r.newBatch("", roundBatch))...) }),
		act("topicclient reads", (*round).read).needing(shared),
		{name: "publisher", send: (*round).runPublisher},
		act("worker", (*round).runWorker),
	}
	if !n.fifo {
		return calls
	}

	return append(calls, act("topicclient repeats a send", func(r *round) {
		batch := r.newBatch("", 3)
		if r.send(r.jobs, batch...) {
			_ = r.requestWrite(batch) // Whatever its result, it must add nothing.
		}
	}))
}

// connect returns the application's driver, which connects over a pipe.
func (r *round) connect() *sdk.Driver {
	if r.driver != nil {
		return r.driver
	}

	pipe := testpipe.Listen()
	r.server.ListenOn(pipe)
	dialer := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return pipe.Dial(ctx) })
	driver, err := sdk.Open(r.T.Context(), "grpc://127.0.0.1:0/local",
		topicclient.DriverOptions(), sdk.With(config.WithGrpcOptions(dialer)), sdk.WithBalancer(balancers.SingleConn()))
	testcheck.Must(r.T, err)
	r.closeAtEnd(driver.Close)
	r.driver = driver
	return driver
}

func (r *round) closeAtEnd(closeIt func(context.Context) error) {
	t := r.T
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), roundTimeout)
		defer cancel()
		testcheck.Must(t, closeIt(ctx))
	})
}

// write writes new messages with topicclient, if the YDB topic of jobs exists.
func (r *round) write(messages ...*roundMessage) {
	log := r.logs[r.jobs]
	if !r.exists(log) {
		return
	}

	err := r.requestWrite(messages)
	for _, m := range messages {
		r.noteRequest(log, m, err)
	}
}

// requestWrite writes messages in one call, or through the writer's buffer if they are a full batch.
func (r *round) requestWrite(messages []*roundMessage) error {
	ctx, cancel := context.WithTimeout(r.T.Context(), roundTimeout)
	defer cancel()
	if r.writer == nil {
		options := topicclient.WriterOptions{Driver: r.connect(), Topic: r.jobs}
		if r.has(compressed) {
			options.Compression = topicclient.Gzip
		}
		writer, err := topicclient.OpenWriter(ctx, options)
		testcheck.Must(r.T, err)
		r.closeAtEnd(writer.Close)
		r.writer = writer
	}

	var batch []topicclient.Message
	for _, m := range messages {
		out := topicclient.Message{Body: []byte(m.body), GroupID: m.group, DeduplicationID: m.deduplicationID}
		out.Attributes = make(map[string]string)
		out.AttributeTypes = make(map[string]string)
		for name, a := range m.attributes {
			out.Attributes[name] = a.Value
			out.AttributeTypes[name] = a.Type
		}
		batch = append(batch, out)
	}

	if len(batch) == roundBatch && !r.state.obstructs {
		return r.writeAsync(ctx, batch)
	}
	err := r.writer.Write(ctx, batch...)
	if errors.Is(err, topicclient.ErrNotWritten) && r.state.obstructs {
		return fmt.Errorf("%w (%w)", err, errNoEffect)
	}
	return err
}

func (r *round) writeAsync(ctx context.Context, batch []topicclient.Message) error {
	for _, m := range batch {
		testcheck.Must(r.T, r.writer.WriteAsync(ctx, m, func(error) {})) // Flush returns the first failure.
	}
	return r.writer.Flush(ctx)
}

// addReader adds the reader's consumer. The model treats it as a queue.
func (r *round) addReader() {
	r.addQueue(r.reader)
	if r.has(earlier) {
		r.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/" + r.jobs, AddConsumers: []*Ydb_Topic.Consumer{{Name: roundConsumer}}})
	}
	r.withReader(func(*topicclient.Reader) {})
}

func (r *round) removeReader() {
	q := r.queues[r.reader]
	if q == nil {
		return
	}
	r.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/" + r.jobs, DropConsumers: []string{roundConsumer}})
	r.excuse(r.debtsIn(q))
	r.removeQueue(r.reader)
}

func (r *round) withReader(use func(*topicclient.Reader)) {
	options := topicclient.ReaderOptions{Driver: r.connect(), Topic: r.jobs, Consumer: roundConsumer, AddConsumer: true}
	reader, err := topicclient.OpenReader(r.T.Context(), options)
	testcheck.Must(r.T, err)
	use(reader)
	testcheck.Must(r.T, reader.Close(r.T.Context()))
}

// wantReadersRefused checks that no reader can take the messages of a queue on the YDB topic of jobs, and that no
// receive can take the reader's.
func (r *round) wantReadersRefused() {
	if r.queues[r.reader] != nil {
		if _, err := r.request("ReceiveMessage", object{"QueueUrl": r.reader}); !strings.Contains(fmt.Sprint(err), "does not exist") {
			r.T.Errorf("a receive with the reader's consumer gets %v, want QueueDoesNotExist", err)
		}
	}

	for _, q := range r.queuesOn(r.logs[r.jobs]) {
		_, consumer, named := strings.Cut(q.name, "@")
		if !named || q.name == r.reader {
			continue
		}

		reader, err := topicclient.OpenReader(r.T.Context(), topicclient.ReaderOptions{Driver: r.connect(), Topic: r.jobs, Consumer: consumer})
		if err == nil {
			r.closeAtEnd(reader.Close)
		}
		if !strings.Contains(fmt.Sprint(err), "a queue's own consumer") {
			r.T.Errorf("a reader with the consumer of %s gets %v, want a refusal", q.name, err)
		}
	}
}

// read has the reader read for a second, if it is owed anything. It must get each message once, and
// no copy for a queue. It skips repeated requests, which only queues drop.
func (r *round) read() {
	q := r.queues[r.reader]
	if len(r.debtsIn(q)) == 0 {
		return
	}

	r.withReader(func(reader *topicclient.Reader) {
		ctx, cancel := context.WithTimeout(r.T.Context(), time.Second)
		defer cancel()
		for received, err := range reader.Messages(ctx) {
			if errors.Is(err, context.DeadlineExceeded) {
				return
			}
			testcheck.Must(r.T, err)

			m, got := r.identify(arrivalOfRecord(received))
			position := [2]int64{received.Partition, received.Offset}
			switch {
			case received.CopyForOther:
				r.T.Errorf("the reader has got a copy of %s", m.id)
			case slices.Contains(r.positions, position):
				r.T.Errorf("the reader has got %s twice", m.id)
			case !slices.ContainsFunc(r.handled, func(d *debt) bool { return d.roundMessage == m && d.deletedIn == q }):
				r.noteHandled(r.noteReceived(q, m, got, time.Time{}), q)
			}
			r.positions = append(r.positions, position)
		}
	})
}

func arrivalOfRecord(m topicclient.Received) arrival {
	got := arrival{body: string(m.Body), group: m.GroupID, attributes: make(map[string]roundAttribute)}
	for name, value := range m.Attributes {
		usual := "String"
		if !codec.ValidBody([]byte(value)) {
			usual = "Binary"
		}
		got.attributes[name] = roundAttribute{cmp.Or(m.AttributeTypes[name], usual), value}
	}
	return got
}

// sdkTransport passes the requests of the AWS SDK to the round's gateways.
type sdkTransport struct{ *round }

func (s sdkTransport) Do(request *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return nil, err
	}
	copied, err := http.NewRequestWithContext(request.Context(), request.Method, request.URL.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	copied.Header = request.Header
	return s.route("sqs", copied).Client.Do(copied)
}

func (r *round) sdkClient() *sqs.Client {
	return sqs.New(sqs.Options{Region: "us-east-1", BaseEndpoint: aws.String(r.URL), HTTPClient: sdkTransport{r}})
}

// runPublisher sends more than a batch with the package publisher.
func (r *round) runPublisher() error {
	ctx, cancel := context.WithTimeout(r.T.Context(), roundTimeout)
	defer cancel()
	p, err := publisher.Open(ctx, publisher.Options{Client: r.sdkClient(), QueueName: r.jobs})
	if err != nil {
		return err
	}

	batch := r.newBatch("", roundBatch+2)
	var messages []publisher.Message
	for _, m := range batch {
		out := publisher.Message{Body: m.body, GroupID: m.group, Attributes: make(map[string]types.MessageAttributeValue)}
		for name, a := range m.attributes {
			value := types.MessageAttributeValue{DataType: aws.String(a.Type), StringValue: aws.String(a.Value)}
			if a.Type == "Binary" {
				value = types.MessageAttributeValue{DataType: value.DataType, BinaryValue: []byte(a.Value)}
			}
			out.Attributes[name] = value
		}
		if r.fifo {
			out.DeduplicationID = m.deduplicationID
		}
		messages = append(messages, out)
	}

	_, err = p.PublishAll(ctx, slices.Values(messages))
	for _, m := range batch {
		m.to = r.jobs
		r.noteRequest(r.logs[r.jobs], m, err)
	}
	return err
}

// runWorker lets the package worker handle the messages of jobs for a moment.
func (r *round) runWorker() {
	q := r.queues[r.jobs]
	if !r.blocked {
		r.send(r.jobs, r.newPoison(roundLoneGroup))
	}

	var mu sync.Mutex
	handle := func(_ context.Context, m worker.Message) worker.Outcome {
		body, err := m.Decode()
		testcheck.Must(r.T, err)
		got := arrival{messageID: m.ID, body: string(body), group: m.GroupID, attributes: make(map[string]roundAttribute)}
		for name, a := range m.Attributes {
			got.attributes[name] = roundAttribute{aws.ToString(a.DataType), aws.ToString(a.StringValue) + string(a.BinaryValue)}
		}

		mu.Lock()
		defer mu.Unlock()
		d := r.noteArrival(q, got, time.Time{})
		if d.group == roundLoneGroup && r.fails(d, q) {
			d.failures++
			return worker.RetryAfter(time.Second)
		}
		r.noteHandled(d, q)
		return worker.Ack()
	}

	w, err := worker.New(worker.Options{Client: r.sdkClient(), QueueName: r.jobs, Handler: handle})
	testcheck.Must(r.T, err)
	ctx, cancel := context.WithTimeout(r.T.Context(), roundRecovery)
	defer cancel()
	r.events.Notef("the worker ends: %v", w.Run(ctx))
}
