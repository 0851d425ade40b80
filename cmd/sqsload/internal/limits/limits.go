package limits

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"sqsgate/cmd/sqsload/report"
)

// Options describe the measurement. Zero values mean the defaults.
type Options struct {
	Dir         string        // of the file that is written; default: the current one
	Body        int           // bytes of a message, default 1024
	Connections int           // HTTP connections and group commit writers, default 64
	Duration    time.Duration // of each of the three measurements, default 2 s
	// Echo is the command that runs Serve in a separate process, so that its CPU time can be measured
	// separately. If empty, Serve runs in this process.
	Echo []string
}

func (o Options) withDefaults() Options {
	o.Dir = cmp.Or(o.Dir, ".")
	o.Body = cmp.Or(o.Body, 1024)
	o.Connections = cmp.Or(o.Connections, 64)
	o.Duration = cmp.Or(o.Duration, 2*time.Second)
	return o
}

// Measure runs the three measurements in sequence, each for the given duration.
func Measure(ctx context.Context, o Options) (out report.Limits, err error) {
	o = o.withDefaults()
	if o.Body < 1 || o.Connections < 1 || o.Duration <= 0 {
		return out, fmt.Errorf("limits: want a body, connections and a duration, not %d bytes, %d and %s", o.Body, o.Connections, o.Duration)
	}
	if out.Echo, err = echo(ctx, o); err != nil {
		return out, fmt.Errorf("measuring a bare HTTP server: %w", err)
	}
	if out.Sync, err = writes(ctx, o, 1); err != nil {
		return out, fmt.Errorf("measuring writes to %s: %w", o.Dir, err)
	}
	if out.Group, err = writes(ctx, o, o.Connections); err != nil {
		return out, fmt.Errorf("measuring group commits to %s: %w", o.Dir, err)
	}
	return out, nil
}
