package admin

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"sync"
	"time"
)

// checkTimeout bounds all checks of one request together.
const checkTimeout = 2 * time.Second

// Check returns nil if its component is ready, and otherwise the reason. It must return
// when ctx ends.
type Check func(ctx context.Context) error

// readiness serves /readyz.
type readiness struct {
	checks   map[string]Check
	log      *slog.Logger
	withheld func(*http.Request) string // returns the text that replaces the failure details for a caller, or ""
}

// report is the response body. NotReady maps the name of a failed check to
// its reason.
type report struct {
	Ready    bool              `json:"ready"`
	NotReady map[string]string `json:"not_ready,omitempty"`
}

func (h *readiness) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rep := h.run(r.Context())
	if text := h.withheld(r); text != "" {
		for name := range rep.NotReady {
			rep.NotReady[name] = text
		}
	}
	status := http.StatusOK
	if !rep.Ready {
		status = http.StatusServiceUnavailable
	}
	writeReport(w, status, rep)
}

// writeReport writes the response of /readyz or /queuez.
func writeReport(w http.ResponseWriter, status int, rep any) {
	body, err := json.MarshalIndent(rep, "", "  ")
	if err != nil {
		panic("admin: a report of strings cannot be encoded: " + err.Error())
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n')) // fails only if the client has disconnected
}

// run runs all checks concurrently, so that a check that hangs does not use up the time of the others.
func (h *readiness) run(ctx context.Context) report {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	var (
		wg  sync.WaitGroup
		mu  sync.Mutex
		bad = make(map[string]string)
	)
	for name, check := range h.checks {
		wg.Go(func() {
			if err := check(ctx); err != nil {
				h.log.Debug("not ready", slog.String("check", name), slog.Any("error", err))
				mu.Lock()
				defer mu.Unlock()
				bad[name] = err.Error()
			}
		})
	}
	wg.Wait()
	return report{Ready: len(bad) == 0, NotReady: bad}
}
