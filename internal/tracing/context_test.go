package tracing

import (
	"fmt"
	"strings"
	"testing"
)

const (
	w3c  = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	root = "Root=1-5759e988-bd862e3fe1be46a994272793"
)

func TestParseContext(t *testing.T) {
	const none = "00000000000000000000000000000000 0000000000000000 sampled=false decided=false"
	for _, tc := range []struct{ traceparent, xray, want string }{
		{w3c, root, "0af7651916cd43dd8448eb211c80319c b7ad6b7169203331 sampled=true decided=true"},
		{"malformed", root + "; Parent=53995C3F42CD8AD8;Sampled=1;Lineage=a:0", "5759e988bd862e3fe1be46a994272793 53995c3f42cd8ad8 sampled=true decided=true"},
		{"", "Sampled=0;" + root, "5759e988bd862e3fe1be46a994272793 0000000000000000 sampled=false decided=true"},
		{"", root + ";Parent=xyz;Sampled=?", "5759e988bd862e3fe1be46a994272793 0000000000000000 sampled=false decided=false"},
		{"", "Root=1-5759e988-bd862e3fe1be46a99427279z;Sampled=1", none},
		{"", "Root=1-;Sampled=1", none},
		{"", root + strings.Repeat(";", maxContextBytes), none},
		{"", "", none},
	} {
		c := ParseContext(tc.traceparent, "", tc.xray)
		if got := fmt.Sprintf("%s %s sampled=%t decided=%t", c.span.TraceID(), c.span.SpanID(), c.span.IsSampled(), c.decided); got != tc.want {
			t.Errorf("%q, %q: got %s, want %s", tc.traceparent, tc.xray, got, tc.want)
		}
	}
}

func FuzzParseContext(f *testing.F) {
	f.Add(w3c, "vendor=value", root+";Parent=53995c3f42cd8ad8;Sampled=1")
	f.Fuzz(func(t *testing.T, traceparent, tracestate, xray string) {
		if c := ParseContext(traceparent, tracestate, xray); (c.decided || c.span.IsSampled()) && !c.span.HasTraceID() {
			t.Errorf("a sampling decision without a trace: %+v", c)
		}
	})
}
