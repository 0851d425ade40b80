package config

import (
	"net/url"
	"strconv"
)

// OTLP configures the export of OpenTelemetry traces.
type OTLP struct {
	Endpoint    string  `name:"endpoint" placeholder:"URL" help:"OTLP/HTTP collector that receives traces, such as http://localhost:4318. Without a path, /v1/traces is used. Default: tracing is off."`
	SampleRatio float64 `name:"sample-ratio" default:"1" help:"Fraction of requests to trace, from 0 to 1, among those whose caller made no sampling decision."`
}

func (o OTLP) validate() error {
	if valid := o.SampleRatio >= 0 && o.SampleRatio <= 1; !valid { // NaN fails both comparisons.
		return invalid("otlp-sample-ratio", strconv.FormatFloat(o.SampleRatio, 'g', -1, 64), "want a number from 0 to 1")
	}
	if o.Endpoint == "" {
		return nil
	}
	// The errors do not quote the value, which may contain a password.
	u, err := url.Parse(o.Endpoint)
	switch {
	case err != nil || !isHTTP(u) || u.Hostname() == "":
		return invalid("otlp-endpoint", "", "want the http:// or https:// URL of an OTLP/HTTP collector, such as http://localhost:4318")
	case !isPlain(u):
		return invalid("otlp-endpoint", "", "want a URL without credentials, query or fragment; pass credentials in OTEL_EXPORTER_OTLP_HEADERS")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return invalid("otlp-endpoint", "", "want a port from 1 to 65535")
	}
	return nil
}
