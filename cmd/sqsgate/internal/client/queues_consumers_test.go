package client

import (
	"strings"
	"testing"

	"sqsgate/gateway/admin"
)

func TestPrintConsumers(t *testing.T) {
	t.Parallel()
	hour := new(int64(3600))
	for want, consumers := range map[string][]admin.TopicConsumer{
		"consumers of the topic: unknown":                          nil,
		"a\\x1b\\t\tanother application\tunknown\tuntil committed": {{Name: "a\x1b\t", Kind: "other"}},
		"a\tqueue q@a\t7\t1h0m0s":                                  {{Name: "a", Kind: "queue", UsedBy: "q@a", Uncommitted: new(int64(7)), KeptSeconds: hour}},
		"\t10m0s, and then they expire":                            {{KeptSeconds: hour, ExpirySeconds: new(int64(600))}},
		"\t1h0m0s, and then they expire":                           {{ExpirySeconds: hour}},
		"unknown\t1h0m0s\n":                                        {{KeptSeconds: hour, ExpirySeconds: new(int64(7200))}},
		"\tSNS topic news\t":                                       {{Kind: "sns_topic", UsedBy: "news"}},
		"\tuntil a partition has 5 MiB":                            {{KeptSeconds: new(int64(0)), StorageLimitBytes: 5 << 20}},
		"\t1h0m0s, and then until":                                 {{KeptSeconds: hour, StorageLimitBytes: 5 << 20}},

		"\t2 (and 17 removed)\t":       {{Uncommitted: new(int64(2)), Removed: 17}},
		"\t2 (and up to 5 removed)\t":  {{Uncommitted: new(int64(2)), MaybeRemoved: 5}},
		"\t2 (and 17 to 22 removed)\t": {{Uncommitted: new(int64(2)), Removed: 17, MaybeRemoved: 5}},
		"make it faster. To keep messages longer, give the consumer an availability period": {{Uncommitted: new(int64(2)), Removed: 17}},
	} {
		var out strings.Builder
		printQueue(&out, "q", &admin.Queue{Consumers: consumers})
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}
