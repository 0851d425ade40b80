package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/publisher"
)

// produce sends each line of input, which is an event in JSON, until the input ends or has an invalid line.
func produce(ctx context.Context, client *sqs.Client, input io.Reader) error {
	p, err := publisher.Open(ctx, publisher.Options{Client: client, QueueName: queue})
	if err != nil {
		return err
	}

	var invalid error
	lines := bufio.NewScanner(input)
	n, err := p.PublishAll(ctx, func(yield func(publisher.Message) bool) {
		for number := 1; lines.Scan(); number++ {
			if strings.TrimSpace(lines.Text()) == "" {
				continue
			}
			m, err := messageOf(lines.Text())
			if err != nil {
				invalid = fmt.Errorf("line %d: %w", number, err)
			}
			if err != nil || !yield(m) {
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
		Number   *int64
	}
	if err := json.Unmarshal([]byte(line), &event); err != nil {
		return publisher.Message{}, err
	}
	if event.Customer == "" || event.Number == nil {
		return publisher.Message{}, errors.New("an event needs a customer and a number")
	}

	id := fmt.Sprint(event.Customer, "/", *event.Number)
	return publisher.Message{Body: line, GroupID: event.Customer, DeduplicationID: id}, nil
}
