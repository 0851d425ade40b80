package admin

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/mux"

	"sqsgate/gateway/api"
)

var (
	// ErrNoQueue is returned by Describe.
	ErrNoQueue = errors.New("queue does not exist")
	// ErrNotReady means that it is not known yet which queues there are.
	ErrNotReady = errors.New("the catalogue is not read yet")
)

// Queues answers for the queues. It must return when ctx ends and may be called by
// many at once.
type Queues interface {
	// List returns up to most queues whose names begin with prefix and come behind after,
	// by name, and why they may be out of date. Error: ErrNotReady.
	List(ctx context.Context, prefix, after string, most int) (list []QueueEntry, trouble string, err error)
	// Describe returns one queue, also while it is in trouble. Errors: ErrNoQueue,
	// ErrNotReady.
	Describe(ctx context.Context, name string) (*Queue, error)
	// Gateways lists the gateways of the database, with the queues that each has. Error:
	// ErrNotReady.
	Gateways(ctx context.Context) (*GatewayList, error)
}

// DepthCounter is an optional interface of Queues, which serves the parameter depth of a list.
type DepthCounter interface {
	// AddDepths sets the Depth of each entry, or else its Trouble. It must return when ctx ends.
	AddDepths(ctx context.Context, list []QueueEntry)
}

const (
	defaultLimit = 100
	maxLimit     = 1000
	// maxAtWork bounds the requests that are answered at once: each asks the topic
	// server and the owners of the partitions.
	maxAtWork  = 4
	apiTimeout = 10 * time.Second // with the wait for a place
)

// queueAPI answers /api/queues and /api/gateways.
type queueAPI struct {
	queues Queues
	places chan struct{}
	log    *slog.Logger
}

// register adds the routes.
func (a *queueAPI) register(r *mux.Router) {
	r.HandleFunc("/api/queues", a.serve(a.list))
	r.HandleFunc("/api/queues/{name:.*}", a.serve(a.describe))
	r.HandleFunc("/api/gateways", a.serve(a.gateways))
	r.PathPrefix("/api/").HandlerFunc(a.serve(func(_ context.Context, r *http.Request) (any, error) {
		return nil, &refusal{http.StatusNotFound, fmt.Sprintf("there is nothing at %s", quoted(r.URL.Path))}
	}))
}

// refusal is a request that is not served, with its status.
type refusal struct {
	status int
	text   string
}

func (e *refusal) Error() string { return e.text }

func badRequest(format string, args ...any) error {
	return &refusal{http.StatusBadRequest, fmt.Sprintf(format, args...)}
}

func (a *queueAPI) serve(answer func(context.Context, *http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), apiTimeout)
		defer cancel()
		out, err := a.answer(ctx, r, answer)
		status := http.StatusOK
		if err != nil {
			status, out = a.failure(err)
		}
		if status == http.StatusMethodNotAllowed {
			w.Header().Set("Allow", "GET, HEAD")
		}
		body, err := json.MarshalIndent(out, "", "  ")
		if err != nil {
			panic("admin: an answer cannot be encoded: " + err.Error())
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(status)
		_, _ = w.Write(append(body, '\n')) // the client has gone
	}
}

func (a *queueAPI) answer(ctx context.Context, r *http.Request, answer func(context.Context, *http.Request) (any, error)) (any, error) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return nil, &refusal{http.StatusMethodNotAllowed, "only GET and HEAD are served here"}
	}
	select {
	case a.places <- struct{}{}:
		defer func() { <-a.places }()
	case <-ctx.Done():
		return nil, &refusal{http.StatusServiceUnavailable, "too many requests are at work"}
	}
	return answer(ctx, r)
}

func (a *queueAPI) failure(err error) (int, Failure) {
	var refused *refusal
	status := http.StatusInternalServerError
	text := "internal error"
	switch {
	case errors.As(err, &refused):
		status, text = refused.status, refused.text
	case errors.Is(err, ErrNotReady):
		status, text = http.StatusServiceUnavailable, err.Error()
	default:
		a.log.Warn("a request to the admin API failed", slog.Any("error", err))
	}
	return status, Failure{Version: APIVersion, Error: text}
}

func (a *queueAPI) gateways(ctx context.Context, r *http.Request) (any, error) {
	if _, err := parameters(r); err != nil {
		return nil, err
	}
	list, err := a.queues.Gateways(ctx)
	if err != nil {
		return nil, err
	}
	return list, nil
}

func (a *queueAPI) list(ctx context.Context, r *http.Request) (any, error) {
	asked, err := parameters(r, "prefix", "limit", "page_token", "depth")
	if err != nil {
		return nil, err
	}
	prefix, limit := asked.Get("prefix"), defaultLimit
	if text := asked.Get("limit"); asked.Has("limit") {
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 || limit > maxLimit {
			return nil, badRequest("limit is %s and must be an integer from 1 to %d", quoted(text), maxLimit)
		}
	}
	depth := asked.Get("depth")
	if asked.Has("depth") && depth != "true" && depth != "false" {
		return nil, badRequest("depth is %s and must be true or false", quoted(depth))
	}
	after, err := pageAfter(asked.Get("page_token"), prefix)
	if err != nil {
		return nil, err
	}
	found, trouble, err := a.queues.List(ctx, prefix, after, limit+1)
	if err != nil {
		return nil, err
	}
	out := QueueList{Version: APIVersion, Queues: []QueueEntry{}, Trouble: trouble}
	if len(found) > limit {
		found = found[:limit]
		out.NextPageToken = base64.RawURLEncoding.EncodeToString([]byte(found[limit-1].Name))
	}
	if counter, ok := a.queues.(DepthCounter); ok && depth == "true" {
		counter.AddDepths(ctx, found)
	}
	out.Queues = append(out.Queues, found...)
	return out, nil
}

// pageAfter is the last queue of the page before, which a page token holds.
func pageAfter(token, prefix string) (string, error) {
	if token == "" {
		return "", nil
	}
	raw, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || !api.ValidName(string(raw)) {
		return "", badRequest("page_token is %s, which is none that this API gave", quoted(token))
	}
	if !strings.HasPrefix(string(raw), prefix) {
		return "", badRequest("page_token is of a list with another prefix than %s", quoted(prefix))
	}
	return string(raw), nil
}

func (a *queueAPI) describe(ctx context.Context, r *http.Request) (any, error) {
	if _, err := parameters(r); err != nil {
		return nil, err
	}
	name, err := url.PathUnescape(mux.Vars(r)["name"])
	if err != nil {
		return nil, badRequest("the name of the queue in the path cannot be decoded: %v", err)
	}
	q, err := a.queues.Describe(ctx, name)
	if errors.Is(err, ErrNoQueue) {
		return nil, &refusal{http.StatusNotFound, fmt.Sprintf("queue %s does not exist", quoted(name))}
	}
	return q, err
}

// parameters reads the query of a request, which may have these, once each.
func parameters(r *http.Request, known ...string) (url.Values, error) {
	asked, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, badRequest("the query cannot be decoded: %v", err)
	}
	for name, values := range asked {
		if !slices.Contains(known, name) {
			if len(known) == 0 {
				return nil, badRequest("parameter %s is not known: there are none here", quoted(name))
			}
			return nil, badRequest("parameter %s is not known: there are %s", quoted(name), strings.Join(known, ", "))
		}
		if len(values) > 1 {
			return nil, badRequest("parameter %s is given %d times", name, len(values))
		}
	}
	return asked, nil
}

// quoted is a text of the request for an answer: no longer than it helps.
func quoted(s string) string {
	const most = 200
	if len(s) > most {
		return strconv.Quote(s[:most]) + "..."
	}
	return strconv.Quote(s)
}
