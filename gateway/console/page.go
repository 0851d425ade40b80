package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"sqsgate/gateway/admin"
)

type page struct {
	template string
	status   int

	Title string
	Base  string // the URL that links are relative to
	// Navigation is false for a request that is denied access. Section and Tab name the active navigation links.
	Navigation   bool
	Section, Tab string
	SignedIn     bool
	ReadOnly     bool
	CSRF         string
	Self         string     // the link that live updates poll
	Params       url.Values // the URL's query parameters
	Checks       []check
	Disk         *admin.Disk // nil with a YDB cluster

	// Notice reports a successful action. After a failed one, Error has the reason, Failed the
	// action's name, and form what the user entered.
	Notice, Error, Failed string
	form                  url.Values
	// Problems belong to the failed form, and SearchProblems to the form that selects messages.
	Problems, SearchProblems problems
	// Consents has the checkboxes that answer the failed form's questions.
	Consents map[string]consent
	// Refused means that the failed action cannot succeed if it is repeated.
	Refused bool
	// Drafts is the unsaved input of the page's other forms. Only forms.js reads it.
	Drafts string
	// Done is the argument of notice for the action that has just succeeded.
	Done string
	// Caution shows Notice as a warning, because the action may not have done what the user expects.
	Caution bool
	// Suggestions are the queue names that input fields offer for autocompletion.
	Suggestions []string

	Queue       *admin.Queue // nil unless the page belongs to a queue
	incarnation uint64       // of Queue
	ReceiveOnly bool         // Queue accepts no sends
	Deletes     string       // what DeleteQueue would remove; see deletionOf
	Keepers     []string     // the readers for which a gateway's topic would stay after DeleteQueue
	BadPolicy   error        // the defect of the queue's or topic's stored Policy
	Data        any          // specific to each page
}

// Entered returns a form field's value: the user's input if the given action has just failed, and otherwise the initial value.
func (p *page) Entered(action, field, initial string) string {
	if p.Failed == action {
		return p.form.Get(field)
	}
	return initial
}

// editable is a field that shows a stored value. Was goes into its hidden twin; see wasPrefix.
type editable struct{ Was, Value string }

// Editable returns the stored value of a field, unless the user has changed the field and the action has just failed.
func (p *page) Editable(action, field, stored string) editable {
	entered := editable{p.Entered(action, wasPrefix+field, ""), p.Entered(action, field, "")}
	if entered.Value == entered.Was {
		return editable{stored, stored}
	}
	return entered
}

// isHidden reports whether a form field is one that the user does not see.
func isHidden(field string) bool {
	hidden := []string{"csrf", "do", "drafts", "plan", "after", fieldLosses, fieldPositions, fieldProgress, fieldSkippedGroups, fieldRepeated, fieldInterrupted}
	return strings.Contains(field, ".") || slices.Contains(hidden, field)
}

// Back returns the link to the list from which a confirmation was opened.
func (p *page) Back() string {
	return localLink(p.Params.Get("back"), queuePath(p.Queue.Name)+"/messages")
}

// Unsaved returns what the user has entered in a failed form, for an error page that cannot show the form.
func (p *page) Unsaved() map[string]string {
	entered := map[string]string{}
	for field := range p.form {
		value := p.form.Get(field)
		if value != p.form.Get(wasPrefix+field) && field != "confirm" && !isHidden(field) {
			entered[field] = value
		}
	}
	return entered
}

// Chosen is like Entered, but takes the initial value from the URL. That preserves the user's input while a
// confirmation page counts messages over several requests.
func (p *page) Chosen(action, field string) string {
	return p.Entered(action, field, p.Params.Get(field))
}

// keepChoices preserves the destination and rate that the user entered in a failed form, by adding them to the link
// that continues the page's message search.
func (p *page) keepChoices(s *search) {
	for _, field := range []string{"to", "rate"} {
		if s != nil && s.More != "" && p.form.Get(field) != "" {
			s.More = withParameter(s.More, field, p.form.Get(field))
		}
	}
}

// ErrorOf returns the error of the given action, or "".
func (p *page) ErrorOf(action string) string {
	if p.Failed == action {
		return p.Error
	}
	return ""
}

// parseTemplates combines each page's template with those in templates/shared.
func parseTemplates() (map[string]*template.Template, error) {
	shared, err := template.New("layout.html").Funcs(formats()).Funcs(template.FuncMap{"asset": embeddedAssets().url}).ParseFS(files, "templates/shared/*.html")
	if err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}

	pages := make(map[string]*template.Template)
	paths, _ := fs.Glob(files, "templates/*.html") // The pattern is valid.
	for _, file := range paths {
		t, err := shared.Clone()
		if err == nil {
			pages[strings.TrimSuffix(path.Base(file), ".html")], err = t.ParseFS(files, file)
		}
		if err != nil {
			return nil, fmt.Errorf("console: %w", err)
		}
	}
	return pages, nil
}

func (c *Console) render(w http.ResponseWriter, r *http.Request, p *page) {
	p.Base = baseOf(r)
	var out bytes.Buffer
	if err := c.templates[p.template].Execute(&out, p); err != nil {
		c.opts.Logger.Error("cannot render a page of the console", slog.String("page", p.template), slog.Any("error", err))
		http.Error(w, "internal error", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(p.status)
	_, _ = w.Write(out.Bytes()) // fails only if the client has disconnected
}

// isLiveUpdate reports whether a request is a page's automatic refresh of its #live element, which lists no messages.
func isLiveUpdate(r *http.Request) bool { return r.Header.Get("HX-Trigger") == "live" }

// polling reports whether a request comes from htmx, and so updates only part of a page.
func polling(r *http.Request) bool { return r.Header.Get("HX-Request") != "" }

// failure is an error that has a page of its own.
type failure struct {
	status      int
	title, text string
}

var errNoPage error = &failure{http.StatusNotFound, "Page not found", "The console has no page at this address."}

func (f *failure) Error() string { return f.text }

func invalid(format string, args ...any) error {
	return &failure{http.StatusBadRequest, "The request is not valid", fmt.Sprintf(format, args...)}
}

func unavailable(cause error) error {
	return &failure{http.StatusServiceUnavailable, "The database is unavailable", cause.Error()}
}

// moved is returned by a view to redirect to a link.
type moved string

func (m moved) Error() string { return "moved to " + string(m) }

// explain converts any error of a view to a failure.
func explain(r *http.Request, err error) *failure {
	switch {
	case errors.Is(err, admin.ErrNoQueue):
		return &failure{http.StatusNotFound, "The queue does not exist", fmt.Sprintf("There is no queue named %.512s. It may have been deleted.", queueName(r))}
	case errors.As(err, new(oversize)):
		return &failure{http.StatusConflict, "The export would be incomplete", err.Error()}
	case errors.Is(err, admin.ErrInvalidQuery):
		err = invalid("%s", describe(err))
	case errors.Is(err, admin.ErrNotReady), errors.Is(err, admin.ErrUnavailable), errors.Is(err, context.DeadlineExceeded):
		err = unavailable(err)
	}
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	return &failure{http.StatusInternalServerError, "The request failed", describe(err)}
}

func (c *Console) fail(w http.ResponseWriter, r *http.Request, p *page, err error) {
	if link, ok := errors.AsType[moved](err); ok {
		redirect(w, r, string(link), http.StatusFound)
		return
	}
	f := explain(r, err)
	if polling(r) && f.status == http.StatusNotFound { // What the page shows was deleted, so reload the whole page.
		w.Header().Set("HX-Redirect", p.Self)
		w.WriteHeader(http.StatusNoContent)
		return
	}
	p.template = "failure"
	p.status = f.status
	p.Title = f.title
	p.Data = f
	if errors.Is(err, admin.ErrNoQueue) {
		p.Queue = nil
		p.Notice = ""
		if p.Problems != nil { // The form is gone with its queue.
			p.Error = "Nothing was changed."
		}
	}
	c.render(w, r, p)
}

// Unavailable reports whether this is a 503 error page. Such a page omits the alert banners, which would repeat its error.
func (p *page) Unavailable() bool {
	return p.template == "failure" && p.status == http.StatusServiceUnavailable
}

// Temporary reports whether a retry can succeed.
func (f *failure) Temporary() bool { return f.status >= http.StatusInternalServerError }
