package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// redirectingConsole redirects every request, as the console does with those for the root.
type redirectingConsole struct{ Console }

func (redirectingConsole) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	http.Redirect(w, r, "/ui/", http.StatusFound)
}

func TestAWSClientsLearnOfTheWrongPort(t *testing.T) {
	const (
		jsonType, formType = "application/x-amz-json-1.0", "application/x-www-form-urlencoded; charset=utf-8"
		inJSON             = `{"__type":"com.amazonaws.sqs#InvalidAddress","message":"This is the admin port`
		inXML              = `<Code>InvalidAddress</Code><Message>This is the admin port`
	)
	withConsole := Options{Console: redirectingConsole{}, Local: true}
	for _, tt := range []struct {
		opts                      Options
		method, path, contentType string
		status                    int
		want                      string // "" if the response stays as it is
	}{
		{withConsole, http.MethodPost, "/", jsonType, http.StatusFound, inJSON},
		{withConsole, http.MethodPost, "/", formType, http.StatusFound, inXML},
		{withConsole, http.MethodGet, "/?Action=ListQueues", "", http.StatusFound, inXML},
		{withConsole, http.MethodPost, "/000000000000/q", formType, http.StatusNotFound, inXML},
		{Options{}, http.MethodPost, "/", jsonType, http.StatusNotFound, inJSON},
		{Options{Token: "secret"}, http.MethodPost, "/", jsonType, http.StatusUnauthorized, inJSON},

		{withConsole, http.MethodGet, "/", "", http.StatusFound, ""},
		{withConsole, http.MethodPost, "/ui/sign-in", formType, http.StatusFound, ""},
		{withConsole, http.MethodGet, "/readyz?Action=x", "", http.StatusOK, ""},
		{Options{Token: "secret"}, http.MethodPost, "/api/reset", formType, http.StatusUnauthorized, ""},
	} {
		h := New(tt.opts)
		r := httptest.NewRequest(tt.method, "http://localhost"+tt.path, nil)
		r.Header.Set("Content-Type", tt.contentType)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)

		body := w.Body.String()
		replaced := strings.Contains(body, "InvalidAddress")
		if w.Code != tt.status || !strings.Contains(body, tt.want) || replaced != (tt.want != "") {
			t.Errorf("%s %s as %q: status %d and %q, want %d and %q", tt.method, tt.path, tt.contentType, w.Code, body, tt.status, tt.want)
		}
		if redirects := w.Header().Get("Location") != ""; redirects != (tt.status == http.StatusFound && !replaced) {
			t.Errorf("%s %s as %q: the headers are %v", tt.method, tt.path, tt.contentType, w.Header())
		}
	}
}
