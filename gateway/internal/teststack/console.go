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
	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
)

// Pinned returns the path of a confirmation with fixed times.
func (v *Visitor) Pinned(path string) string {
	v.T.Helper()
	return v.Location(path, v.Request(http.StatusFound, path, nil))
}

func (s *Stack) SendBodies(url string, bodies ...string) {
	s.T.Helper()
	for _, body := range bodies {
		s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": body})
	}
}

// Visitor requests the pages of a stack's console from a loopback admin port.
type Visitor struct {
	T       testing.TB
	Handler http.Handler
	Header  http.Header // of every request
}

func (s *Stack) Visit(opts console.Options) *Visitor {
	s.T.Helper()
	c, err := s.Server.NewConsole(opts)
	testcheck.Must(s.T, err)
	s.T.Cleanup(c.Close)
	h, err := admin.New(admin.Options{Console: c, Local: true, Token: opts.Token, Audit: opts.Audit})
	testcheck.Must(s.T, err)
	return &Visitor{s.T, h, http.Header{}}
}

// Request posts the form, or gets the page if there is none. header has pairs of name and value.
func (v *Visitor) Request(status int, path string, form url.Values, header ...string) *httptest.ResponseRecorder {
	v.T.Helper()
	r := httptest.NewRequest(http.MethodGet, "http://localhost"+path, strings.NewReader(form.Encode()))
	r.Header = v.Header.Clone()
	if form != nil {
		r.Method = http.MethodPost
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	v.Handler.ServeHTTP(w, r)
	if w.Code != status {
		v.T.Fatalf("%s %s %q: status %d, want %d: %.600s", r.Method, path, header, w.Code, status, PageText(w.Body.String()))
	}
	return w
}

var markupAndSpace = regexp.MustCompile(`(<[^>]*>|\s)+`)

func PageText(page string) string {
	page = strings.NewReplacer("<mark>", "", "</mark>", "", "<wbr>", "").Replace(page)
	return html.UnescapeString(markupAndSpace.ReplaceAllString(page, " "))
}

// See gets a page whose text must contain all the given texts, and returns its HTML.
func (v *Visitor) See(status int, path string, texts ...string) string {
	v.T.Helper()
	page := v.Request(status, path, nil).Body.String()
	for _, want := range texts {
		if got := PageText(page); !strings.Contains(got, want) {
			v.T.Errorf("%s does not show %q: %.1500s", path, want, got)
		}
	}
	return page
}

// Attribute returns the value that follows a text in the HTML of a page.
func (v *Visitor) Attribute(path, before string) string {
	v.T.Helper()
	_, value, _ := strings.Cut(v.See(http.StatusOK, path), before+`="`)
	value, _, _ = strings.Cut(value, `"`)
	return html.UnescapeString(value)
}

func (v *Visitor) CSRF() string { return v.Attribute("/ui/", `name="csrf" value`) }

// Post submits a form with the given pairs of field and value, and returns the path that it leads to.
func (v *Visitor) Post(path string, pairs ...string) string {
	v.T.Helper()
	form := url.Values{"csrf": {v.CSRF()}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return v.Location(path, v.Request(http.StatusSeeOther, path, form))
}

// Location returns the path and query that a response for the given path redirects to.
func (v *Visitor) Location(path string, w *httptest.ResponseRecorder) string {
	v.T.Helper()
	to, err := httptest.NewRequest(http.MethodGet, path, nil).URL.Parse(w.Header().Get("Location"))
	testcheck.Must(v.T, err)
	return to.RequestURI()
}
