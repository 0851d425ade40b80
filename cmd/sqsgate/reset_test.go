package main

import (
	"context"
	"testing"
	"time"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
)

func TestResetIsNotReady(t *testing.T) {
	t.Parallel()
	p := startProcess(t, "--in-memory")
	p.cfg.SNSTopics = []declared.Topic{{Name: "orders"}}
	testcheck.Must(t, p.declare(t.Context()))
	reset := p.resetter()

	p.cfg.SNSTopics[0].Subscriptions = []declared.Subscription{{Queue: "missing"}}
	if err := reset(t.Context()); err == nil || p.healthy(t.Context()) {
		t.Errorf("the server is ready after a reset that could not declare a subscription: %v", err)
	}
	p.cfg.SNSTopics[0].Subscriptions = nil
	if err := reset(t.Context()); err != nil || !p.healthy(t.Context()) {
		t.Errorf("the server is not ready after a complete reset: %v", err)
	}
}

func TestResetOutlivesItsClient(t *testing.T) {
	t.Parallel()
	p := startProcess(t, "--in-memory", "--topicd-latency=10ms")
	p.cfg.SNSTopics = []declared.Topic{{Name: "orders"}}
	testcheck.Must(t, p.declare(t.Context()))
	client, disconnect := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- p.resetter()(client) }()
	testcheck.Eventually(t, 20*time.Second, "the reset has begun", func() bool { return !p.declaredAll.Load() || len(ended) > 0 })
	disconnect()
	if err := <-ended; err != nil || !p.declaredAll.Load() {
		t.Errorf("the reset did not apply the declarations: %v", err)
	}
}
