package console

import (
	"cmp"
	"context"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/depth"
	"sqsgate/internal/audit"
)

const (
	// maxInFlight limits concurrent page requests, because each may query the topic server and hold message bodies.
	maxInFlight = 4
	// viewTimeout limits loading a page's data, and the wait for one of the maxInFlight slots.
	viewTimeout = 8 * time.Second
	// actionTimeout bounds an action. SQS and SNS actions also have the gateway's request timeout.
	actionTimeout = 30 * time.Second
	// catalogWait limits how long a page waits for the list of queues to load at startup.
	catalogWait = time.Second

	contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'self'; frame-ancestors 'none'"
)

// Console serves the web console. It implements admin.Console.
type Console struct {
	opts           Options
	mux            *http.ServeMux
	templates      map[string]*template.Template
	sessions       *sessions
	sampler        *sampler
	readers        *depth.Watch
	posts          recentPosts
	slots, exports chan struct{}
}

// New returns a Console. It collects statistics of active queues in the background until it is closed.
func New(opts Options) (*Console, error) {
	if opts.Gateway == nil || opts.Catalog == nil {
		return nil, errors.New("console: Gateway and Catalog are required")
	}
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	c := &Console{opts: opts, mux: http.NewServeMux(), sessions: newSessions(opts.Token), readers: opts.Gateway.WatchReaders()}
	c.slots = make(chan struct{}, maxInFlight)
	c.exports = make(chan struct{}, maxExports)
	var err error
	if c.templates, err = embeddedTemplates(); err != nil {
		return nil, err
	}
	c.route()
	c.sampler = newSampler(opts.Gateway, opts.Catalog.ServerTime)
	return c, nil
}

// Close stops the background collection of statistics, and waits for it to end.
func (c *Console) Close() { c.sampler.close() }

func (c *Console) route() {
	for _, path := range []string{"/{$}", "/ui", "/ui/queues", "/ui/queues/{$}"} {
		c.mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { redirect(w, r, homeLink, http.StatusFound) })
	}
	c.mux.Handle(assetPath, embeddedAssets())
	c.mux.HandleFunc("/ui/sign-in", c.signIn)
	c.mux.HandleFunc("/ui/session", c.renewCSRFToken)
	c.mux.Handle("/ui/{$}", c.page(c.queuesView, map[string]action{"create": c.createQueue}))
	c.mux.Handle("/ui/health", c.page(c.healthView, nil))
	c.mux.Handle("/ui/topics", c.page(c.topicsView, map[string]action{"create-topic": c.createTopic}))
	c.mux.Handle("/ui/topics/{name}", c.page(c.topicView, c.topicActions()))
	actions := c.queueActions()
	for tab, show := range c.tabs() {
		c.mux.Handle("/ui/queues/{name}"+tab, c.page(c.ofQueue(show), actions))
	}
	c.mux.Handle("/ui/queues/{name}/messages/{partition}/{offset}", c.page(c.ofQueue(c.messageView), actions))
	c.mux.Handle("/ui/queues/{name}/messages/{change}", c.page(c.ofQueue(c.confirmView), actions))
	c.mux.Handle("/ui/queues/{name}/messages/replay", c.page(c.ofQueue(c.confirmReplayView), actions))
	c.mux.Handle("/ui/queues/{name}/messages/export", c.page(c.ofQueue(c.exportView), nil))
	c.mux.Handle("/ui/queues/{name}/messages/purge", c.page(c.ofQueue(c.purgeView), nil))
	c.mux.Handle("/ui/queues/{name}/messages/copy-warnings", c.page(c.copyWarningsView, nil))
	c.mux.HandleFunc("GET /ui/queues/{name}/messages.jsonl", c.export)
	c.mux.Handle(root, c.page(func(_ context.Context, r *http.Request, _ *page) error {
		return c.findUnescaped(r, errNoPage)
	}, nil))
}

// ServeHTTP serves a request that the admin port has admitted.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	secure(w.Header())
	c.mux.ServeHTTP(w, r)
}

// Reject implements admin.Console.
func (c *Console) Reject(w http.ResponseWriter, r *http.Request, reason error) {
	secure(w.Header())
	if strings.HasPrefix(r.URL.Path, assetPath) { // The page below needs its style sheet.
		embeddedAssets().ServeHTTP(w, r)
		return
	}
	c.fail(w, r, &page{}, &failure{http.StatusForbidden, "The console is locked", "To use the console, " + reason.Error() + "."})
}

func secure(h http.Header) {
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin") // With no-referrer, forms would send Origin: null.
	h.Set("Cache-Control", "no-store")
}

// A view loads the data that a page's template shows.
type view func(ctx context.Context, r *http.Request, p *page) error

// page returns an HTTP handler that renders a view, and runs the actions that the view's forms post.
func (c *Console) page(show view, actions map[string]action) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p := c.admit(w, r, c.slots)
		if p == nil {
			return
		}
		defer func() { <-c.slots }()
		switch r.Method {
		case http.MethodGet, http.MethodHead:
		case http.MethodPost:
			if c.act(w, r, p, actions) {
				return
			}
		default:
			w.Header().Set("Allow", "GET, HEAD, POST")
			c.fail(w, r, p, &failure{http.StatusMethodNotAllowed, "Method not allowed", "The method must be GET, HEAD or POST."})
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), viewTimeout)
		defer cancel()
		c.sampler.visit()
		p.Checks = c.runChecks(ctx)
		if c.opts.Disk != nil {
			p.Disk = new(c.opts.Disk())
		}
		if err := show(ctx, r, p); err != nil {
			c.fail(w, r, p, err)
			return
		}
		c.render(w, r, p)
	}
}

// admit authenticates a request and acquires the semaphore, which the caller must release. On failure, it writes an
// error response and returns nil.
func (c *Console) admit(w http.ResponseWriter, r *http.Request, slots chan struct{}) *page {
	session, err := c.sessions.check(r)
	if err != nil {
		c.askForToken(w, r, with(r.URL), "", err)
		return nil
	}
	p := &page{
		Navigation: true, SignedIn: session != "", ReadOnly: c.opts.ReadOnly, CSRF: c.sessions.csrfToken(session),
		Self: with(r.URL), Params: r.URL.Query(), status: http.StatusOK,
	}
	p.Done = p.Params.Get("done")
	p.Notice, p.Caution = notice(p.Done)
	select {
	case slots <- struct{}{}:
		return p
	case <-time.After(viewTimeout):
		w.Header().Set(busyHeader, "true")
		c.fail(w, r, p, &failure{http.StatusServiceUnavailable, "The console is busy", "Too many requests are in flight."})
		return nil
	}
}

// awaitCatalog returns an error if the queues are not known yet.
func (c *Console) awaitCatalog(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catalogWait)
	defer cancel()
	if err := c.opts.Catalog.Await(ctx); err != nil {
		return unavailable(cmp.Or(c.opts.Catalog.Ready(), err))
	}
	return nil
}

// event returns an audit record for an authenticated request.
func (c *Console) event(r *http.Request, action, resource string) audit.Event {
	e := admin.AuditEvent(r)
	e.Action = action
	e.Resource = resource
	e.Outcome = audit.Success
	if c.opts.Token != "" {
		e.Principal = "admin-token"
	}
	return e
}

// recordPeek writes to the audit log that a request has shown a queue's messages.
func (c *Console) recordPeek(r *http.Request, query *admin.MessageQuery, shown int) {
	e := c.event(r, "", queueName(r))
	query.AuditPeek(&e, shown)
	c.opts.Audit.Record(e)
}

func (c *Console) recordDenial(r *http.Request, reason string) {
	e := c.event(r, r.Method, r.URL.Path)
	e.Outcome = audit.Denied
	e.Reason = reason
	e.Principal = ""
	c.opts.Audit.Record(e)
}

// deny responds with 403, and writes an audit record.
func (c *Console) deny(w http.ResponseWriter, r *http.Request, reason, text string) {
	c.recordDenial(r, reason)
	c.fail(w, r, &page{}, &failure{http.StatusForbidden, "The request was rejected", text})
}
