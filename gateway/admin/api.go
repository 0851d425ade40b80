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
	"sqsgate/gateway/operator"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/human"
)

var (
	// ErrNoQueue is returned by Describe.
	ErrNoQueue = errors.New("queue does not exist")
	// ErrNotReady means that the list of queues is not known yet.
	ErrNotReady = errors.New("the catalog has not been read yet")
)

// Queues provides the data for the admin API. Its methods must be safe for concurrent use and
// must return when ctx ends.
type Queues interface {
	Peeker
	Editor
	ReaderEditor
	// List returns the queues that have the prefix and sort after the given name, in order and up to limit. The second
	// result explains why the list may be stale. List may return ErrNotReady.
	List(ctx context.Context, prefix, after string, limit int) (list []QueueEntry, problem string, err error)
	// AddDepths sets the Depth of each entry, or else its LastError.
	AddDepths(ctx context.Context, list []QueueEntry)
	// Describe returns one queue, even if it has errors. It may return ErrNoQueue or ErrNotReady.
	Describe(ctx context.Context, name string) (*Queue, error)
	// Gateways lists the gateways of the database and how many queues each owns. It may return
	// ErrNotReady.
	Gateways(ctx context.Context) (*GatewayList, error)
	// SNS returns the SNS topics and subscriptions, which callers only read.
	SNS() *topics.Service
}

const (
	defaultLimit = 100
	maxLimit     = 1000
	// maxInFlight bounds concurrent requests, because each one queries the topic server and the
	// partition owners.
	maxInFlight = 4
	apiTimeout  = 10 * time.Second // includes the wait for one of the maxInFlight slots
)

// queueAPI serves /api/queues and /api/gateways.
type queueAPI struct {
	queues Queues
	slots  chan struct{}
	log    *slog.Logger
	opts   *Options
}

func (a *queueAPI) register(r *mux.Router) {
	r.HandleFunc("/api/queues", a.serve(a.list))
	r.HandleFunc("/api/queues/{name:.+}/{list:messages|blocked-groups}", a.serve(a.read(a.peek)))
	a.registerEdits(r)
	a.registerReaders(r)
	r.HandleFunc("/api/queues/{name:.*}", a.serve(a.describe))
	r.HandleFunc("/api/gateways", a.serve(a.gateways))
	r.HandleFunc("/api/backup", a.backup).Methods(http.MethodPost)
	r.HandleFunc("/api/reset", a.serve(a.reset)).Methods(http.MethodPost)
	a.registerTopics(r)
	r.PathPrefix("/api/").HandlerFunc(a.serve(func(_ context.Context, r *http.Request) (any, error) {
		return nil, &statusError{http.StatusNotFound, fmt.Sprintf("unknown path %s", quoted(r.URL.Path))}
	}))
}

// statusError is an error with an HTTP status code.
type statusError struct {
	status int
	text   string
}

func (e *statusError) Error() string { return e.text }

func (e *statusError) Is(target error) bool {
	return target == ErrInvalidQuery && e.status == http.StatusBadRequest
}

func badRequest(format string, args ...any) error {
	return &statusError{http.StatusBadRequest, fmt.Sprintf(format, args...)}
}

func (a *queueAPI) serve(handle func(context.Context, *http.Request) (any, error)) http.HandlerFunc {
	return a.serveWithin(apiTimeout, handle)
}

func (a *queueAPI) serveWithin(timeout time.Duration, handle func(context.Context, *http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		out, err := a.call(ctx, r, handle)
		status := http.StatusOK
		if err != nil {
			status, out = a.failure(err)
		}
		if status == http.StatusMethodNotAllowed {
			w.Header().Set("Allow", "GET, HEAD")
		}
		writeJSON(w, status, out)
	}
}

func writeJSON(w http.ResponseWriter, status int, out any) {
	body, err := json.MarshalIndent(out, "", "  ")
	if err != nil {
		panic("admin: cannot encode a response: " + err.Error())
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(append(human.JSON(body), '\n')) // fails only if the client has disconnected
}

func (a *queueAPI) call(ctx context.Context, r *http.Request, handle func(context.Context, *http.Request) (any, error)) (any, error) {
	// Routes that change something are registered with their HTTP method. All others accept only GET and HEAD.
	if methods, _ := mux.CurrentRoute(r).GetMethods(); methods == nil && r.Method != http.MethodGet && r.Method != http.MethodHead {
		return nil, &statusError{http.StatusMethodNotAllowed, "only GET and HEAD are allowed"}
	}
	select {
	case a.slots <- struct{}{}:
		defer func() { <-a.slots }()
	case <-ctx.Done():
		return nil, &statusError{http.StatusServiceUnavailable, "too many requests are in flight"}
	}
	return handle(ctx, r)
}

func (a *queueAPI) failure(err error) (int, Failure) {
	rejected, isRejected := errors.AsType[*statusError](err)
	status := http.StatusInternalServerError
	text := "internal error"
	switch {
	case isRejected:
		status, text = rejected.status, rejected.text
	case errors.Is(err, ErrInvalidQuery):
		status, text = http.StatusBadRequest, err.Error()
	case errors.Is(err, ErrConflict):
		status, text = http.StatusConflict, err.Error()
	case errors.Is(err, ErrNotReady), errors.Is(err, ErrUnavailable):
		status, text = http.StatusServiceUnavailable, err.Error()
	default:
		a.log.Warn("a request to the admin API failed", slog.Any("error", err))
	}

	failure := Failure{Version: APIVersion, Error: text}
	if partial, ok := errors.AsType[*partialError](err); ok {
		failure.Changed = partial.result.Changed
		failure.Result = partial.wholeResult()
	}
	return status, failure
}

func (a *queueAPI) gateways(ctx context.Context, r *http.Request) (any, error) {
	if _, err := parameters(r); err != nil {
		return nil, err
	}
	return a.queues.Gateways(ctx)
}

func (a *queueAPI) list(ctx context.Context, r *http.Request) (any, error) {
	query, err := parameters(r, "prefix", "limit", "page_token", "depth")
	if err != nil {
		return nil, err
	}
	prefix := query.Get("prefix")
	limit, err := integer(query, "limit", 1, maxLimit, defaultLimit)
	if err != nil {
		return nil, err
	}
	depth := query.Get("depth")
	if query.Has("depth") && depth != "true" && depth != "false" {
		return nil, badRequest("depth is %s and must be true or false", quoted(depth))
	}
	after, err := pageAfter(query.Get("page_token"), prefix)
	if err != nil {
		return nil, err
	}
	found, problem, err := a.queues.List(ctx, prefix, after, limit+1)
	if err != nil {
		return nil, err
	}
	out := QueueList{Version: APIVersion, Queues: []QueueEntry{}, LastError: problem}
	if len(found) > limit {
		found = found[:limit]
		out.NextPageToken = base64.RawURLEncoding.EncodeToString([]byte(found[limit-1].Name))
	}
	if depth == "true" {
		a.queues.AddDepths(ctx, found)
	}
	out.Queues = append(out.Queues, found...)
	return out, nil
}

// pageAfter decodes a page token, which holds the name of the last queue of the previous page.
func pageAfter(token, prefix string) (string, error) {
	if token == "" {
		return "", nil
	}
	raw, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || !api.ValidName(string(raw)) {
		return "", badRequest("page_token is %s, which is not a valid page token", quoted(token))
	}
	if !strings.HasPrefix(string(raw), prefix) {
		return "", badRequest("page_token belongs to a list with another prefix than %s", quoted(prefix))
	}
	return string(raw), nil
}

func (a *queueAPI) describe(ctx context.Context, r *http.Request) (any, error) {
	if _, err := parameters(r); err != nil {
		return nil, err
	}
	name, err := pathName(r)
	if err != nil {
		return nil, err
	}
	q, err := a.queues.Describe(ctx, name)
	if err != nil || a.opts.Throttling == nil {
		return q, withName(err, name)
	}

	if warning := a.opts.Throttling(ctx, q); warning != "" {
		q.Warnings = append(q.Warnings, warning)
	}
	return q, nil
}

// pathName returns the queue name in the path of a request.
func pathName(r *http.Request) (string, error) {
	name, err := url.PathUnescape(mux.Vars(r)["name"])
	if err != nil {
		return "", badRequest("the queue name in the path cannot be decoded: %v", err)
	}
	return name, nil
}

// withName turns ErrNoQueue into a response that names the queue.
func withName(err error, name string) error {
	if !errors.Is(err, ErrNoQueue) {
		return err
	}
	if hint := operator.NameHint(name); hint != "" {
		return &statusError{http.StatusNotFound, quoted(name) + " " + hint}
	}
	return &statusError{http.StatusNotFound, fmt.Sprintf("queue %s does not exist", quoted(name))}
}

// integer returns a parameter that must be in [minimum, maximum], or fallback if it is absent.
func integer[T int | int64](query url.Values, name string, minimum, maximum, fallback T) (T, error) {
	if !query.Has(name) {
		return fallback, nil
	}
	n, err := strconv.ParseInt(query.Get(name), 10, 64)
	if err != nil || n < int64(minimum) || n > int64(maximum) {
		return 0, badRequest("%s is %s and must be an integer from %d to %d", name, quoted(query.Get(name)), minimum, maximum)
	}
	return T(n), nil
}

// parameters parses the query string. It allows only the known parameters, at most once each
// except for "attribute".
func parameters(r *http.Request, known ...string) (url.Values, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, badRequest("the query cannot be decoded: %v", err)
	}
	for name, values := range query {
		if !slices.Contains(known, name) {
			if len(known) == 0 {
				return nil, badRequest("parameter %s is not known: this path takes no parameters", quoted(name))
			}
			return nil, badRequest("parameter %s is not known: the valid parameters are %s", quoted(name), strings.Join(known, ", "))
		}
		if len(values) > 1 && name != "attribute" {
			return nil, badRequest("parameter %s is given %d times", name, len(values))
		}
	}
	return query, nil
}

// quoted quotes and truncates text from a request for use in an error message.
func quoted(s string) string {
	const maxBytes = 200
	if len(s) > maxBytes {
		return strconv.Quote(s[:maxBytes]) + "..."
	}
	return strconv.Quote(s)
}
