package teststack

import (
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
)

// Browser requests the pages of a stack's console from a loopback admin port.
type Browser struct {
	T       testing.TB
	Handler http.Handler
	Header  http.Header // of every request
}

// OpenConsole starts the gateway's web console, and returns a client for it.
func (s *Stack) OpenConsole(opts console.Options) *Browser {
	s.T.Helper()
	c, err := s.Server.NewConsole(opts)
	testcheck.Must(s.T, err)
	s.T.Cleanup(c.Close)
	h := admin.New(admin.Options{Console: c, Local: true, Token: opts.Token, Audit: opts.Audit})
	return &Browser{s.T, h, http.Header{}}
}

// Request posts the form, or gets the page if the form is nil, and checks the status. header has pairs of a name and a
// value.
func (b *Browser) Request(status int, path string, form url.Values, header ...string) *httptest.ResponseRecorder {
	b.T.Helper()
	r := httptest.NewRequest(http.MethodGet, "http://localhost"+path, strings.NewReader(form.Encode()))
	r.Header = b.Header.Clone()
	if form != nil {
		r.Method = http.MethodPost
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}

	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	w := httptest.NewRecorder()
	b.Handler.ServeHTTP(w, r)
	if w.Code != status {
		b.T.Fatalf("%s %s %q: status %d, want %d: %.600s", r.Method, path, header, w.Code, status, PageText(w.Body.String()))
	}
	return w
}

// WantPage gets a page whose text must contain all the given texts, and returns its HTML.
func (b *Browser) WantPage(status int, path string, texts ...string) string {
	b.T.Helper()
	page := b.Request(status, path, nil).Body.String()
	for _, want := range texts {
		if got := PageText(page); !strings.Contains(got, want) {
			b.T.Errorf("%s does not show %q: %.1500s", path, want, got)
		}
	}
	return page
}

// Attribute returns the value that follows a text in the HTML of a page.
func (b *Browser) Attribute(path, before string) string {
	b.T.Helper()
	_, value, _ := strings.Cut(b.WantPage(http.StatusOK, path), before+`="`)
	value, _, _ = strings.Cut(value, `"`)
	return html.UnescapeString(value)
}

// CSRF returns the token that the console's forms must include.
func (b *Browser) CSRF() string { return b.Attribute("/ui/", `name="csrf" value`) }

// Post submits a form with the given pairs of field and value, and returns the path that it leads to.
func (b *Browser) Post(path string, pairs ...string) string {
	b.T.Helper()
	form := url.Values{"csrf": {b.CSRF()}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return b.Location(path, b.Request(http.StatusSeeOther, path, form))
}

// Location returns the path and query that a response for the given path redirects to.
func (b *Browser) Location(path string, w *httptest.ResponseRecorder) string {
	b.T.Helper()
	to, err := httptest.NewRequest(http.MethodGet, path, nil).URL.Parse(w.Header().Get("Location"))
	testcheck.Must(b.T, err)
	return to.RequestURI()
}

// RedirectOf gets a page that must redirect, such as a confirmation that fixes its time range, and returns the new path.
func (b *Browser) RedirectOf(path string) string {
	b.T.Helper()
	return b.Location(path, b.Request(http.StatusFound, path, nil))
}

var markupAndSpace = regexp.MustCompile(`(<[^>]*>|\s)+`)

// PageText returns the visible text of an HTML page.
func PageText(page string) string {
	page = strings.NewReplacer("<mark>", "", "</mark>", "", "<wbr>", "").Replace(page)
	return html.UnescapeString(markupAndSpace.ReplaceAllString(page, " "))
}
