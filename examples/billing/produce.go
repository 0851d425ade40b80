package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/publisher"
)

// produce sends each line of input, which is an event in JSON, until the input ends.
func produce(ctx context.Context, client *sqs.Client, input io.Reader) error {
	p, err := publisher.Open(ctx, publisher.Options{Client: client, QueueName: queue, Logger: slog.Default()})
	if err != nil {
		return err
	}

	var invalid error
	lines := bufio.NewScanner(input)
	n, err := p.PublishAll(ctx, func(yield func(publisher.Message) bool) {
		for lines.Scan() {
			var m publisher.Message
			m, invalid = messageOf(lines.Text())
			if invalid != nil || !yield(m) {
				return
			}
		}
	})
	fmt.Println("sent", n, "events")
	return errors.Join(err, invalid, lines.Err())
}

func messageOf(line string) (publisher.Message, error) {
	var event struct {
		Customer string
		Number   int64
	}
	if err := json.Unmarshal([]byte(line), &event); err != nil {
		return publisher.Message{}, fmt.Errorf("reading an event: %w", err)
	}

	id := fmt.Sprint(event.Customer, "/", event.Number)
	return publisher.Message{Body: line, GroupID: event.Customer, DeduplicationID: id}, nil
}
