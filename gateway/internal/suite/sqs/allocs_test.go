package sqs_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

// TestAllocs bounds the allocations of the six hot-path actions in the whole process without
// TCP: gateway, producers, topic server and store, including their background work. The
// bounds have about a sixth of headroom.
func TestAllocs(t *testing.T) {
	testsize.Large(t)
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("orders", nil)
	call := func(action, input string) map[string]any {
		response := s.CallRaw(action, ordersURL+","+input)
		if !strings.HasPrefix(action, "Receive") {
			return nil
		}
		out := map[string]any{}
		testcheck.Must(t, json.Unmarshal(response, &out))
		return out
	}
	body := strings.Repeat("x", 1024)
	var entries []string
	for i := range 10 {
		entries = append(entries, fmt.Sprintf(`{"Id":"%d","MessageBody":"%s"}`, i, body))
	}
	batch := `"Entries":[` + strings.Join(entries, ",") + "]"
	const runs = 200
	for range 3 * runs { // enough to receive and delete
		call("SendMessageBatch", batch)
	}
	var handles []string
	receive := func(n int) {
		messages, _ := call("ReceiveMessage", fmt.Sprintf(`"MaxNumberOfMessages":%d`, n))["Messages"].([]any)
		for _, m := range messages {
			handles = append(handles, m.(map[string]any)["ReceiptHandle"].(string)) //nolint:errcheck // else it panics, and the test fails
		}
	}
	for len(handles) < 13*runs {
		receive(10)
	}
	next := func() (h string) {
		h, handles = handles[0], handles[1:]
		return h
	}
	for _, a := range []struct {
		name      string
		maxAllocs float64
		run       func()
	}{
		{"SendMessage", 85, func() { call("SendMessage", `"MessageBody":"`+body+`"`) }},
		{"SendMessageBatch", 145, func() { call("SendMessageBatch", batch) }},
		{"ReceiveMessage", 135, func() { call("ReceiveMessage", `"MaxNumberOfMessages":1`) }},
		{"ChangeMessageVisibility", 92, func() { call("ChangeMessageVisibility", `"VisibilityTimeout":60,"ReceiptHandle":"`+handles[0]+`"`) }},
		{"DeleteMessage", 92, func() { call("DeleteMessage", `"ReceiptHandle":"`+next()+`"`) }},
		{"DeleteMessageBatch", 175, func() {
			var out []string
			for i := range 10 {
				out = append(out, fmt.Sprintf(`{"Id":"%d","ReceiptHandle":"%s"}`, i, next()))
			}
			call("DeleteMessageBatch", `"Entries":[`+strings.Join(out, ",")+"]")
		}},
	} {
		if got := testing.AllocsPerRun(runs, a.run); got > a.maxAllocs {
			t.Errorf("%s allocates %.0f times, more than %.0f", a.name, got, a.maxAllocs)
		}
	}
}
