package main

import (
	"context"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"sqsgate/config"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/inprocess"
)

// The actions that a key may be limited to are those that the gateway serves. Package config cannot
// import the gateway, so it has its own list.
func TestKeysKnowTheActions(t *testing.T) {
	t.Parallel()
	front := idleServer(t)
	served := front.Actions()
	if len(served) != 23 {
		t.Errorf("%d actions are served: %v", len(served), served)
	}
	var single []string
	for _, action := range served {
		one, batch := strings.CutSuffix(action, "Batch")
		if !batch {
			single = append(single, action)
		} else if !slices.Contains(served, one) {
			t.Errorf("%s has no action for one message, whose name keys could have", action)
		}
	}
	if known := config.Actions(); !slices.Equal(known, single) {
		t.Errorf("keys may be limited to\n%v, but without batches there are\n%v", known, single)
	}
}

// idleServer returns a server that has no topic server, and whose catalog does not run.
func idleServer(t *testing.T) *gateway.Server {
	t.Helper()
	s, err := gateway.New(gateway.Options{Conn: ydb.InProcess("/local", inprocess.NewChannel(), func(grpc.ServiceRegistrar) {})})
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, s.Close(context.Background())) })
	return s
}
