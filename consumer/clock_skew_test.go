package consumer_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// skewedServer is a slow server whose write times come from a clock that is behind the gateway's.
type skewedServer struct {
	Ydb_Topic_V1.TopicServiceClient
	behind atomic.Int64
}

func (s *skewedServer) DescribeTopic(ctx context.Context, r *Ydb_Topic.DescribeTopicRequest, opts ...grpc.CallOption) (*Ydb_Topic.DescribeTopicResponse, error) {
	resp, err := s.TopicServiceClient.DescribeTopic(ctx, r, opts...)
	if err != nil || !r.GetIncludeStats() || !strings.HasPrefix(r.GetPath(), stateRoot) {
		return resp, err
	}
	var result Ydb_Topic.DescribeTopicResult
	if err := resp.GetOperation().GetResult().UnmarshalTo(&result); err != nil {
		return nil, err
	}
	stats := result.GetPartitions()[0].GetPartitionStats()
	stats.LastWriteTime = timestamppb.New(stats.GetLastWriteTime().AsTime().Add(-time.Duration(s.behind.Load())))
	testcheck.Sleep(2 * time.Second)
	return resp, resp.GetOperation().GetResult().MarshalFrom(&result)
}

func TestClockSkewIsMeasured(t *testing.T) {
	var log bytes.Buffer
	var server *skewedServer
	var reg *prometheus.Registry
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.standard()
		for _, step := range []struct {
			ahead    time.Duration
			gauge    float64
			warnings int
		}{
			{0, 0, 0}, // a slow response is no skew
			{500 * time.Millisecond, 0.5, 0},
			{30 * time.Second, 30, 1},
			{31 * time.Second, 31, 1},
			{0, 0, 1},
			{-30 * time.Second, -28, 2}, // two seconds of it could be response latency
		} {
			server.behind.Store(int64(step.ahead))
			s.write(0, plain("m")...)
			s.delete(q, s.receive(q, time.Second)...)
			testcheck.Elapse(61 * time.Second)
			families, err := reg.Gather()
			testcheck.Must(s.t, err)
			var gauge float64
			for _, f := range families {
				if f.GetName() == "sqsgate_consumer_clock_skew_seconds" {
					gauge = f.GetMetric()[0].GetGauge().GetValue()
				}
			}
			if warnings := strings.Count(log.String(), "clock differs"); gauge != step.gauge || warnings != step.warnings {
				t.Errorf("%v ahead: the gauge is %v after %d warnings, want %v and %d", step.ahead, gauge, warnings, step.gauge, step.warnings)
			}
		}
	}, func(o *consumer.Options) {
		log.Reset()
		server, reg = &skewedServer{TopicServiceClient: o.Topics}, prometheus.NewRegistry()
		o.Topics, o.CheckClock, o.Registerer, o.Logger = server, true, reg, slog.New(slog.NewTextHandler(&log, nil))
	})
}
