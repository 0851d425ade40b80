package console

import (
	"cmp"
	"context"
	"crypto/hmac"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
)

// maxFormBytes fits the largest message, even if every byte is a line break, which a form encodes in six bytes.
const maxFormBytes = 6*api.MaxMessageBytes + 64<<10

// An action makes the change that a form asks for. It returns the link to show next; "" means the
// page of the form.
type action func(r *http.Request, form input) (next string, err error)

// act runs the action named in the form field "do", and reports whether it has written the HTTP response. If not, the
// caller renders the page again: the action has failed or needs another request, or other forms have unsaved input.
func (c *Console) act(w http.ResponseWriter, r *http.Request, p *page, actions map[string]action) bool {
	form, err := readForm(w, r)
	name := form.Get("do")
	status := http.StatusSeeOther
	if r.Header.Get(postHeader) != "" { // fetch would follow a redirect, so the page would load twice.
		status = http.StatusNoContent
	}
	switch {
	case err != nil:
		c.fail(w, r, p, err)
	case !hmac.Equal([]byte(form.Get("csrf")), []byte(p.CSRF)):
		c.deny(w, r, "missing or wrong CSRF token", "The form's CSRF token is missing or out of date. Reload the page and try again.")
	case name == "sign-out": // It needs the CSRF token too, but must work on a read-only console.
		c.sessions.end(r)
		setCookie(w, r, "")
		redirect(w, r, homeLink, status)
	case c.opts.ReadOnly:
		c.deny(w, r, "the console is read-only", "The console is read-only, because the gateway runs with --console-read-only.")
	case actions[name] == nil:
		c.fail(w, r, p, invalid("This page has no action %.64q.", name))
	case c.posts.repeats(r.Header.Get(postHeader)): // forms.js takes any response that is no page for a lost one.
		http.Error(w, "This request has arrived before.", http.StatusConflict)
	default:
		next := p.run(r, actions[name], newInput(form))
		if next == "" {
			return false
		}
		redirect(w, r, next, status)
	}
	return true
}

// run runs an action, and returns the link to redirect to. If it returns "", it has prepared the page instead.
func (p *page) run(r *http.Request, do action, form input) string {
	ctx, cancel := context.WithTimeout(r.Context(), actionTimeout)
	defer cancel()
	next, err := do(r.WithContext(ctx), form)
	p.Drafts = form.Get("drafts")
	if err == nil {
		next = cmp.Or(next, p.Self)
		p.Done = cmp.Or(form.Get(fieldProgress), form.Get(fieldCaution), form.Get("do"))
		if next == p.Self && p.Drafts != "" { // A redirect would lose the drafts.
			p.Notice, p.Caution = notice(p.Done)
			return ""
		}
		return withParameter(next, "done", p.Done)
	}

	p.Refused = errors.Is(err, admin.ErrInvalidQuery) || errors.Is(err, admin.ErrNoQueue) || errors.Is(err, admin.ErrTooManySkippedGroups)
	if !form.Has(fieldProgress) { // A change that has begun has no fields.
		err = atField(err, form.Values)
	}
	p.Problems, _ = errors.AsType[problems](err)
	p.status = http.StatusBadRequest
	p.Error = describe(err)
	p.Failed = form.Get("do")
	p.form = form.Values
	p.Consents = form.consents
	p.Notice = ""

	rejection, ok := errors.AsType[*api.Error](err)
	serviceUnavailable := ok && rejection.Kind == api.ServiceUnavailable
	if serviceUnavailable || errors.Is(err, admin.ErrUnavailable) {
		p.status = http.StatusServiceUnavailable
	} else if errors.Is(err, errUnfinished) {
		p.status = http.StatusOK
		p.Error = ""
	}
	return ""
}

// readForm returns the posted fields. It undoes the conversion of line breaks to CRLF by browsers.
func readForm(w http.ResponseWriter, r *http.Request) (url.Values, error) {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	if err := r.ParseForm(); err != nil {
		if errors.As(err, new(*http.MaxBytesError)) {
			return nil, &failure{http.StatusRequestEntityTooLarge, "The form is too large", "Nothing was changed."}
		}
		return nil, invalid("The form cannot be read: %.200s.", err)
	}
	for name, values := range r.PostForm {
		for i, value := range values {
			if !utf8.ValidString(value) {
				return nil, invalid("The field %.64q is not valid UTF-8.", name)
			}
			values[i] = strings.ReplaceAll(value, "\r\n", "\n")
		}
	}
	return r.PostForm, nil
}
