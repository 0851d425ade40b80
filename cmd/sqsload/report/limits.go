package report

import (
	"fmt"
	"io"
	"strings"
)

// Limits is the baseline performance of the machine.
type Limits struct {
	Echo  Limit `json:"http_echo"`    // single sends to a bare net/http server
	Sync  Limit `json:"fdatasync"`    // one write and one sync per message
	Group Limit `json:"group_commit"` // many writers that share each sync
}

// Limit is one baseline measurement.
type Limit struct {
	PerSecond float64 `json:"per_second"`
	P50MS     float64 `json:"p50_ms"`
	P99MS     float64 `json:"p99_ms"`
	// ServerMicros is the server's CPU time per call, or 0 if unknown.
	ServerMicros float64 `json:"server_us_per_call,omitempty"`
}

// Text prints the limits in human-readable form.
func (l Limits) Text(w io.Writer) error {
	t := new(strings.Builder)
	fmt.Fprintln(t, "this machine\tper second\tp50 ms\tp99 ms\tserver us/call\t")
	for _, line := range []struct {
		name string
		of   Limit
	}{{"sends to bare net/http", l.Echo}, {"fdatasync per message", l.Sync}, {"fdatasync with group commit", l.Group}} {
		server := "-"
		if line.of.ServerMicros > 0 {
			server = fmt.Sprintf("%.1f", line.of.ServerMicros)
		}
		fmt.Fprintf(t, "%s\t%.0f\t%.2f\t%.2f\t%s\t\n", line.name, line.of.PerSecond, line.of.P50MS, line.of.P99MS, server)
	}
	return printText(w, align(t.String()))
}
