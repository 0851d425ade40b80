package admin

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

func TestUntilIncludesTheUnitThatWasTyped(t *testing.T) {
	for text, want := range map[string]string{
		"2026-03-01":               "2026-03-01T23:59:59.999Z",
		"2026-03-01 14:30":         "2026-03-01T14:30:59.999Z",
		"2026-03-01T14:30:00Z":     "2026-03-01T14:30:00.999Z",
		"2026-03-01T14:30:00.000Z": "2026-03-01T14:30:00.000Z",
		"1s":                       "1970-01-01T00:00:09.000Z",
	} {
		q, err := ParseMessageQuery(url.Values{"since": {text}, "until": {text}}, time.Unix(10, 0).UTC())
		testcheck.Must(t, err)
		again, err := ParseMessageQuery(q.Values(), time.Time{})
		if got := q.Values().Get("until"); got != want || err != nil || again != q {
			t.Errorf("%s is %s, want %s; parsed again it is %+v, %v", text, got, want, again, err)
		}
	}
}

func TestOnlyChangesRejectEmptyParameters(t *testing.T) {
	others := []string{"to", "all", "positions"}
	for _, name := range queryParameters(others...) {
		for _, method := range []string{http.MethodPost, http.MethodGet} {
			_, p := changeQuery(httptest.NewRequest(method, "/?"+name+"=", nil), time.Now(), others...)
			rejected := p.err != nil && strings.HasPrefix(p.err.Error(), name+" is empty")
			if rejected != (name != "page_token") {
				t.Errorf("%s with an empty %s: %v", method, name, p.err)
			}
		}
		q, p := messageQuery(httptest.NewRequest(http.MethodGet, "/?"+name+"=", nil), time.Now(), others...)
		if p.err != nil || q != (MessageQuery{}) {
			t.Errorf("a search with an empty %s is %+v, %v", name, q, p.err)
		}
	}
	if q, p := changeQuery(httptest.NewRequest(http.MethodPost, "/?contains=%20", nil), time.Now()); p.err != nil || q.Contains != " " {
		t.Errorf("the selection of a space is %+v, %v", q, p.err)
	}
	emptyTarget := httptest.NewRequest(http.MethodPost, "/?all=true&limit=1000&to=", nil)
	if _, p := changeQuery(emptyTarget, time.Now(), others...); p.err == nil {
		t.Error("an empty target is accepted")
	}
}

func TestChangesRejectConditionsThatWouldBeIgnored(t *testing.T) {
	for _, c := range []struct{ query, body, want string }{
		{"since=1h", "id=nothing", "the request has a body"},
		{"since=1h", `{"id":"nothing"}`, "the request has a body"},
		{"since=1h&filter=%7B+%7D", "", "filter is empty"},
		{"since=1h", "{}\n", ""},
	} {
		_, p := changeQuery(httptest.NewRequest(http.MethodPost, "/?"+c.query, strings.NewReader(c.body)), time.Now())
		if (p.err == nil) != (c.want == "") || p.err != nil && !strings.HasPrefix(p.err.Error(), c.want) {
			t.Errorf("%+v: %v", c, p.err)
		}
	}
}
