package report

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/median"
)

// Decoded compares the drain of a zstd backlog, which the gateway decodes, with that of the same text stored raw.
type Decoded struct {
	BodyBytes   int            `json:"body_bytes"`
	StoredBytes int            `json:"zstd_bytes"`
	Rounds      []DecodedRound `json:"rounds"`
}

// DecodedRound has two drains, one directly after the other.
type DecodedRound struct {
	Raw  Drain `json:"raw"`
	Zstd Drain `json:"zstd"`
}

// Drain is the speed at which a backlog was received and deleted.
type Drain struct {
	PerSecond    float64 `json:"messages_per_second"`
	ServerMicros float64 `json:"server_us_per_message"` // CPU time; 0 if unknown
}

func (r DecodedRound) ratio() float64 { return r.Zstd.PerSecond / r.Raw.PerSecond }

// decoded formats the benchmark of decoded bodies, if it has run. It shows the round with the median ratio.
func (b *Bench) decoded() string {
	if len(b.Decoded) == 0 {
		return ""
	}

	t := new(strings.Builder)
	fmt.Fprintln(t, "\ndecoded bodies\tzstd bytes\traw messages/s\tzstd messages/s\tratio\ttarget\tall rounds\tserver us/message, raw\tzstd\t")
	for _, d := range b.Decoded {
		var all []string
		for _, round := range d.Rounds {
			all = append(all, fmt.Sprintf("%.2f", round.ratio()))
		}

		middle := median.LowBy(d.Rounds, DecodedRound.ratio)
		fmt.Fprintf(t, "%d KiB\t%d\t%.0f\t%.0f\t%.2f\t0.80\t%s\t%.1f\t%.1f\t\n", d.BodyBytes>>10, d.StoredBytes,
			middle.Raw.PerSecond, middle.Zstd.PerSecond, middle.ratio(), strings.Join(all, " "), middle.Raw.ServerMicros, middle.Zstd.ServerMicros)
	}
	return align(t.String())
}
