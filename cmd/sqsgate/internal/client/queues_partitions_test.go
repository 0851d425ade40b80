package client

import (
	"strings"
	"testing"

	"sqsgate/gateway/admin"
)

func TestThrottledAndOwnerColumns(t *testing.T) {
	t.Parallel()
	const address = "10.0.0.1:9326"
	const askOwner = "\nOnly the owner counts the throttled sends to a FIFO queue. Pass its admin port in --admin to see them.\n"
	shards := []string{"gw1", "gw2"}

	for _, tt := range []struct {
		name      string
		queue     admin.Queue
		partition admin.Partition
		want      string
	}{
		{"standalone", admin.Queue{FIFO: true}, admin.Partition{}, "\t0\t" + address + "\t\n"},
		{"at the owner", admin.Queue{FIFO: true, Home: "gw1"}, admin.Partition{ServedHere: true}, "\t0\tgw1\t\n"},
		{"at another gateway", admin.Queue{FIFO: true, Home: "gw1"}, admin.Partition{}, "\t-\tgw1\t\n" + askOwner},
		{"at a former owner", admin.Queue{FIFO: true, Home: "gw1"}, admin.Partition{Write: admin.Write{ThrottledSends: 7}}, "\t7\tgw1\t\n"},
		{"another shard", admin.Queue{FIFO: true, Home: "gw1", ShardOwners: shards}, admin.Partition{Shard: new(1)}, "\t-\tgw2\t\n" + askOwner},
		{"standard", admin.Queue{Home: "gw1"}, admin.Partition{}, "\t0\tgw1\t\n\nTHROTTLED counts only the sends through this gateway.\n"},
	} {
		tt.partition.Active = true
		tt.partition.Owner = address
		tt.queue.Partitions = []admin.Partition{tt.partition}

		var out strings.Builder
		printPartitions(&out, &tt.queue)
		if !strings.HasSuffix(out.String(), tt.want) {
			t.Errorf("%s: %q does not end with %q", tt.name, &out, tt.want)
		}
	}
}
