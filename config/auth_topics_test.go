package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestKeysWithTopics(t *testing.T) {
	for fields, want := range map[string]string{
		`topics: [=orders], queues: ["*"], actions: ["sns:Subscribe", SendMessage]`: "<nil>",
		`actions: ["sns:Publish"]`:                    "<nil>",
		`topics: []`:                                  "an empty list allows nothing",
		`topics: [""]`:                                "topics has an empty prefix",
		`actions: [Publish]`:                          "sns:Publish, ",
		`actions: ["sns:PublishBatch"]`:               "use sns:Publish",
		`queues: [=orders], actions: ["sns:Publish"]`: "needs topics",
		`topics: [=orders], actions: [SendMessage]`:   "needs queues",
	} {
		file, err := ParseKeysFile([]byte("keys: [{access_key_id: A, secret: s, " + fields + "}]\n...\n"))
		if err == nil {
			_, err = file.Resolved()
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", fields, err, want)
		}
	}
}
