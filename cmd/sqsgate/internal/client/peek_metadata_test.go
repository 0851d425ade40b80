package client

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
)

func TestPeekPrintsHeadersThatAreNoAttributes(t *testing.T) {
	t.Parallel()
	var m operator.Message
	testcheck.Must(t, json.Unmarshal([]byte(`{"metadata": [{"key": "a b", "value": "1"}, {"key": "c d", "value": "/w==", "base64": true}]}`), &m))

	var out bytes.Buffer
	printMessage(&out, &m)
	if want := "  Other metadata:    a b = 1\n  Other metadata:    c d (base64) = /w==\n"; !strings.Contains(out.String(), want) {
		t.Errorf("peek has printed\n%s\nwant it to contain\n%s", &out, want)
	}
}
