package main

import (
	"slices"
	"strings"
	"testing"

	"sqsgate/config"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/catalog/catalogtest"
	"sqsgate/partition"
)

// The actions that a key may be limited to are those that the gateway serves. Package config cannot
// import the gateway, so it has its own list.
func TestKeysKnowTheActions(t *testing.T) {
	t.Parallel()
	front, err := gateway.New(gateway.Options{Catalog: catalogtest.Unread(), Consumer: new(consumer.Consumer), Pool: new(partition.Pool)})
	if err != nil {
		t.Fatal(err)
	}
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
