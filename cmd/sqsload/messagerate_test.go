package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/sqs"
)

// serveLimited responds to the requests of a connection. It rejects the entries above the limit with the code.
func serveLimited(conn net.Conn, limit *rate.Limiter, code string) {
	in := bufio.NewReader(conn)
	for {
		request, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		body, _ := io.ReadAll(request.Body) // The next read fails too.

		var accepted, rejected []string
		for i := range strings.Count(string(body), "MessageBody") {
			if limit.Allow() {
				accepted = append(accepted, fmt.Sprintf(`{"Id":"%d"}`, i))
			} else {
				rejected = append(rejected, fmt.Sprintf(`{"Id":"%d","Code":%q}`, i, code))
			}
		}

		response := fmt.Sprintf(`{"QueueUrl":"http://host/0/q","Attributes":{"YdbPartitionWriteSpeedBytes":"1048576"},"Successful":[%s],"Failed":[%s]}`,
			strings.Join(accepted, ","), strings.Join(rejected, ","))
		_, _ = fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(response), response) // The client may have gone.
	}
}

// limitedEndpoint accepts 100 messages per second.
func limitedEndpoint(code string) sqs.Endpoint {
	limit := rate.NewLimiter(100, 100)
	return sqs.Endpoint{}.Through(func(context.Context) (net.Conn, error) {
		client, server := net.Pipe()
		go serveLimited(server, limit, code)
		return client, nil
	})
}

func TestMessageRateAppliesToEveryCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &scaleCommand{Target: 120, P99: time.Second, Partitions: []int{1, 2, 4}, MessageWork: 2 * time.Second}
		c.Quiet = true
		o := load.Options{Endpoint: limitedEndpoint("RequestThrottled"), Scenario: load.SendBatch, FIFO: true, BodyBytes: 200, Rate: 12, Duration: time.Second}

		runs, err := c.measureCounts(t.Context(), &cli.Streams{Live: io.Discard}, o)
		if err != nil || len(runs) != 2 {
			t.Fatalf("%d runs, %v", len(runs), err)
		}
		if runs[0].MessageRate != 100 || runs[1].MessageRate != 100 || !slices.Equal(runs[0].Skipped, []int{1}) {
			t.Errorf("the rates are %g and %g, and %v is skipped", runs[0].MessageRate, runs[1].MessageRate, runs[0].Skipped)
		}
		if runs[0].MessageWork != 2 || runs[1].MessageWork != 2 {
			t.Errorf("the work is %g s and %g s", runs[0].MessageWork, runs[1].MessageWork)
		}
	})
}

func TestProbeMeasuresTheMessageRate(t *testing.T) {
	for code, want := range map[string]float64{"RequestThrottled": 100, "InternalFailure": 0} {
		synctest.Test(t, func(t *testing.T) {
			endpoint := limitedEndpoint(code)
			runs := skewed(0, 200, 0, 1)
			runs[0].Rate = 10.7
			c := &scaleCommand{Target: 107, P99: time.Second}
			err := c.probe(t.Context(), &cli.Streams{Live: io.Discard}, load.Options{Endpoint: endpoint}, runs)
			if err != nil || runs[0].MessageRate != want {
				t.Errorf("%s: %g messages/s, %v; want %g", code, runs[0].MessageRate, err, want)
			}
			if warning := c.summarize(runs).Warning; !strings.Contains(warning, "burst allowance") {
				t.Errorf("%s: the warning is %q", code, warning)
			}
		})
	}
}
