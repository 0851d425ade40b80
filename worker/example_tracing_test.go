package worker_test

import (
	"context"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"sqsgate/publisher"
	"sqsgate/worker"
)

// This example continues an OpenTelemetry trace from a sender in the handler. The trace travels in
// message attributes, because several calls of Publish can share a request.
func Example_tracing() {
	otel.SetTextMapPropagator(propagation.TraceContext{}) // The default propagates nothing.
	client, url, done := exampleQueue("payments")
	defer done()
	running, stop := context.WithCancel(context.Background())
	defer stop()

	p, err := publisher.Open(running, publisher.Options{Client: client, QueueURL: url})
	check(err)

	// In a real program, a tracer has put the span into ctx.
	span := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{0x17}, SpanID: trace.SpanID{1}})
	ctx := trace.ContextWithSpanContext(running, span)

	carrier := propagation.MapCarrier{}
	otel.GetTextMapPropagator().Inject(ctx, carrier)
	m := publisher.Message{Body: "paid", Attributes: map[string]types.MessageAttributeValue{}}
	for name, value := range carrier {
		m.Attributes[name] = types.MessageAttributeValue{DataType: aws.String("String"), StringValue: &value}
	}
	_, err = p.Publish(ctx, m)
	check(err)

	handler := func(ctx context.Context, m worker.Message) worker.Outcome {
		carrier := propagation.MapCarrier{}
		for name, value := range m.Attributes {
			carrier[name] = aws.ToString(value.StringValue)
		}
		ctx = otel.GetTextMapPropagator().Extract(ctx, carrier)

		fmt.Println(m.Body, "in trace", trace.SpanContextFromContext(ctx).TraceID())
		stop()
		return worker.Ack()
	}
	w, err := worker.New(worker.Options{Client: client, QueueURL: url, Concurrency: 1, Handler: handler})
	check(err)
	check(w.Run(running))
	// Output: paid in trace 17000000000000000000000000000000
}
