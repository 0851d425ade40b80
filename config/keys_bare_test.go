package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestBareNameNeedsItsMarkedPrefix(t *testing.T) {
	t.Parallel()
	for lists, want := range map[string]string{
		"queues: [=t1, t2*, a-, b_, c., d/, e@], topics: [=t1, t2*, a-]": "<nil>",
		"queues: [t1, t1*], topics: [n*, n]":                             "<nil>",
		"queues: ['a,b']":                                                "<nil>", // No name begins with it.

		"queues: [t1]":                `key "A": queues has "t1", which could be a name or a prefix: write "=t1" for only that name, or "t1*"`,
		"queues: [t1, =t1, t*, t10*]": `queues has "t1"`,
		"queues: [t1*], topics: [t1]": `topics has "t1"`,
		"queues: [orders.fifo]":       `queues has "orders.fifo"`,
		"queues: [orders@billing]":    `queues has "orders@billing"`,
	} {
		_, err := ParseKeysFile([]byte("keys: [{access_key_id: A, secret: hush, " + lists + "}]\n..."))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", lists, err, want)
		}
	}
}
