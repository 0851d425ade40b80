package wire

import (
	"net/http"
	"testing"
)

func TestFormatOf(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		contentType, target, accept string
		want                        Format
	}{
		{"application/x-amz-json-1.0", "AmazonSQS.ListQueues", "", JSON},
		{"application/x-amz-json-1.1", "", "", JSON},
		{"", "AmazonSQS.ListQueues", "", JSON},
		{"application/json", "AmazonSQS.ListQueues", "", JSON},
		{"application/x-www-form-urlencoded", "", "", XML},
		// Some old clients send X-Amz-Target with a form body.
		{"application/x-www-form-urlencoded; charset=utf-8", "AmazonSQSv20121105.ListQueues", "", XML},
		{"application/x-www-form-urlencoded", "AmazonSQS.ListQueues", "application/json", QueryJSON},
		{"", "", "application/json", QueryJSON},
		{"", "", "", XML},
	} {
		h := http.Header{}
		for name, value := range map[string]string{"Content-Type": tt.contentType, "X-Amz-Target": tt.target, "Accept": tt.accept} {
			if value != "" {
				h.Set(name, value)
			}
		}
		if got := FormatOf(h); got != tt.want {
			t.Errorf("%q, target %q, accept %q: %d, want %d", tt.contentType, tt.target, tt.accept, got, tt.want)
		}
	}
}
