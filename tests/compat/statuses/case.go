package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// outcome is the result of a case.
type outcome struct {
	status string // the HTTP status or the exit code
	output string
}

// runCase runs a request or a command. QUEUE in the input is replaced with the name of a new queue that has one
// visible message, and OTHER with that of an empty one.
func (s *server) runCase(ctx context.Context, queue, input string) (outcome, error) {
	if strings.Contains(input, "QUEUE") {
		if err := s.createQueue(ctx, queue); err != nil {
			return outcome{}, err
		}
		if err := s.callSQS(ctx, "SendMessage", `{"QueueUrl":"http://`+s.ports.SQS+`/000000000000/`+queue+`","MessageBody":"one message"}`); err != nil {
			return outcome{}, err
		}
	}
	if strings.Contains(input, "OTHER") {
		if err := s.createQueue(ctx, queue+"-other"); err != nil {
			return outcome{}, err
		}
	}
	words := splitWords(strings.NewReplacer("QUEUE", queue, "OTHER", queue+"-other").Replace(input))
	if i := slices.Index(words, "sqsgate"); i >= 0 {
		return s.runCommand(ctx, words[:i], words[i+1:])
	}
	if len(words) < 2 {
		return outcome{}, errors.New("a request needs a method and a path")
	}
	return request(ctx, words[0], "http://"+s.ports.Admin+words[1], strings.Join(words[2:], " "), http.Header{})
}

// splitWords splits at spaces, except between single quotes.
func splitWords(text string) (words []string) {
	for i, part := range strings.Split(text, "'") {
		if i%2 == 1 {
			words = append(words, part)
		} else {
			words = append(words, strings.Fields(part)...)
		}
	}
	return words
}

func (s *server) runCommand(ctx context.Context, variables, args []string) (outcome, error) {
	cmd := s.command(ctx, variables, slices.Concat(args, []string{"--admin", "http://" + s.ports.Admin})...)
	output, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return outcome{}, err
	}
	return outcome{strconv.Itoa(cmd.ProcessState.ExitCode()), string(output)}, ctx.Err()
}

func (s *server) createQueue(ctx context.Context, name string) error {
	return s.callSQS(ctx, "CreateQueue", `{"QueueName":"`+name+`"}`)
}

func (s *server) callSQS(ctx context.Context, action, body string) error {
	header := http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amz-Target": {"AmazonSQS." + action}}
	got, err := request(ctx, http.MethodPost, "http://"+s.ports.SQS, body, header)
	if err == nil && !isSuccess(got.status) {
		return fmt.Errorf("%s has the status %s: %s", action, got.status, got.output)
	}
	return err
}

func request(ctx context.Context, method, url, body string, header http.Header) (outcome, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return outcome{}, err
	}
	r.Header = header
	response, err := http.DefaultTransport.RoundTrip(r) // A redirect is a status too.
	if err != nil {
		return outcome{}, err
	}
	output, err := io.ReadAll(response.Body)
	return outcome{strconv.Itoa(response.StatusCode), string(output)}, errors.Join(err, response.Body.Close())
}
