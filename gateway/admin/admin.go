package admin

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/gorilla/mux"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"sqsgate/internal/audit"
)

// Options is what the admin port shows. The zero value has no metrics, no
// profiles, and is always ready.
type Options struct {
	// Gatherer is what /metrics shows; nil shows nothing.
	Gatherer prometheus.Gatherer
	// Checks by name; all must pass for /readyz.
	Checks map[string]Check
	// Queues lists which queues, or parts of them, are not served and why, one a line;
	// nil when all are. It is what /queuez shows.
	Queues func() error
	// API is what /api/queues shows; nil leaves it out.
	API Queues
	// CheckTimeout bounds all checks of one request together. Default 2 s.
	CheckTimeout time.Duration
	// Profiles serves /debug/pprof/. It takes processor time from the service, so
	// it is off by default.
	Profiles bool
	// Token is asked for by all but /healthz and /readyz, and the reasons that /readyz
	// gives; "" = not at all.
	Token string
	// ClientCertificate requires a verified TLS client certificate wherever Token is required. If
	// both are set, a request needs both.
	ClientCertificate bool
	// Audit receives denials and requests that can change something; nil discards them.
	Audit *audit.Log
	// Local reports whether the port is of the loopback alone: then a request without a token
	// has to name this machine as its host.
	Local  bool
	Logger *slog.Logger // nil discards
}

func (o *Options) withDefaults() {
	if o.Gatherer == nil {
		o.Gatherer = prometheus.NewRegistry()
	}
	o.CheckTimeout = cmp.Or(o.CheckTimeout, 2*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
}

func (o *Options) validate() error {
	if o.CheckTimeout < 0 {
		return errors.New("admin: negative CheckTimeout")
	}
	return nil
}

const (
	healthPath = "/healthz"
	readyPath  = "/readyz"
)

// New returns the handler.
func New(o Options) (http.Handler, error) {
	o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	// Names of queues have slashes, which clients may escape.
	r := mux.NewRouter().SkipClean(true).UseEncodedPath()
	r.Handle("/metrics", promhttp.HandlerFor(o.Gatherer, promhttp.HandlerOpts{
		ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelWarn),
		// One broken collector must not hide the rest.
		ErrorHandling: promhttp.ContinueOnError,
	})).Methods(http.MethodGet)
	r.HandleFunc(healthPath, healthz).Methods(http.MethodGet, http.MethodHead)
	ready := &readiness{checks: o.Checks, timeout: o.CheckTimeout, log: o.Logger}
	guarded := newAccess(o, r)
	ready.known = guarded.known
	r.Handle(readyPath, ready).
		Methods(http.MethodGet, http.MethodHead)

	if o.Queues != nil {
		r.Handle("/queuez", queues(o.Queues)).Methods(http.MethodGet, http.MethodHead)
	}
	if o.API != nil {
		(&queueAPI{queues: o.API, places: make(chan struct{}, maxAtWork), log: o.Logger}).register(r)
	}
	if !o.Profiles {
		return guarded, nil
	}
	// No /cmdline: secrets may stand in flags.
	profiles := r.PathPrefix("/debug/pprof").Subrouter()
	profiles.HandleFunc("/profile", pprof.Profile)
	profiles.HandleFunc("/symbol", pprof.Symbol)
	profiles.HandleFunc("/trace", pprof.Trace)
	profiles.PathPrefix("/").HandlerFunc(pprof.Index) // the other profiles by name
	return guarded, nil
}

func healthz(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write([]byte("ok\n")) // the client has gone
}
