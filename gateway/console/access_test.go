package console

import (
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

const adminToken = "0123456789abcdef0123456789abcdef"

// lockedConsole returns a read-only console without a gateway, so that a view or an action that runs panics.
func lockedConsole(t *testing.T) *Console {
	t.Helper()
	templates, err := embeddedTemplates()
	testcheck.Must(t, err)

	c := &Console{
		opts:      Options{Token: adminToken, ReadOnly: true, Logger: slog.New(slog.DiscardHandler)},
		mux:       http.NewServeMux(),
		templates: templates,
		sessions:  newSessions(adminToken),
		slots:     make(chan struct{}, 1),
		exports:   make(chan struct{}, 1),
	}
	c.route()
	return c
}

// pagePaths returns a path for each page. It reads the source, because a ServeMux does not list its patterns.
func pagePaths(t *testing.T, c *Console) (paths []string) {
	t.Helper()
	source, err := os.ReadFile("console.go")
	testcheck.Must(t, err)

	variable := regexp.MustCompile(`\{\w+\}`)
	registration := regexp.MustCompile(`mux\.Handle\w*\("(?:GET )?([^"]+)"`)
	for _, match := range registration.FindAllStringSubmatch(string(source), -1) {
		pattern := strings.TrimSuffix(match[1], "{$}")
		if pattern != "/ui/sign-in" {
			paths = append(paths, variable.ReplaceAllString(pattern, "0"))
		}
	}
	if len(paths) == 0 {
		t.Fatal("console.go has no routes")
	}

	for tab := range c.tabs() {
		paths = append(paths, "/ui/queues/q"+tab)
	}
	return append(paths, "/ui/unknown")
}

func TestEachPageNeedsASession(t *testing.T) {
	c := lockedConsole(t)
	other := newSessions("another token")

	for _, path := range pagePaths(t, c) {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			for name, header := range map[string]http.Header{
				"no credential":   {},
				"a wrong token":   {"Authorization": {"Bearer wrong"}},
				"a wrong session": {"Cookie": {"sqsgate-session=" + other.begin()}},
			} {
				r := httptest.NewRequest(method, path, nil)
				r.Header = header

				w := httptest.NewRecorder()
				c.ServeHTTP(w, r)
				if w.Code != http.StatusUnauthorized {
					t.Errorf("%s %s with %s: status %d, want 401", method, path, name, w.Code)
				}
			}
		}
	}
}

func TestEachActionNeedsItsCSRFTokenAndAWritableConsole(t *testing.T) {
	c := lockedConsole(t)
	reasons := map[string]string{
		"":                                       "CSRF token is missing",
		c.sessions.csrfToken(c.sessions.begin()): "CSRF token is missing",
		c.sessions.csrfToken(""):                 "console is read-only",
	}

	for path, actions := range map[string][]string{
		"/ui/":         {"create"},
		"/ui/topics":   {"create-topic"},
		"/ui/queues/q": slices.Collect(maps.Keys(c.queueActions())),
		"/ui/topics/t": slices.Collect(maps.Keys(c.topicActions())),
	} {
		for _, name := range actions {
			for csrf, reason := range reasons {
				form := url.Values{"do": {name}, "csrf": {csrf}}
				r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
				r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
				r.Header.Set("Authorization", "Bearer "+adminToken)

				w := httptest.NewRecorder()
				c.ServeHTTP(w, r)
				if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), reason) {
					t.Errorf("%s at %s: status %d, want 403 with %q", name, path, w.Code, reason)
				}
			}
		}
	}
}
