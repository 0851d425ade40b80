package console

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// All links in the console are relative to /ui/. Each page's <base> element points there with a relative URL too, so
// the console works behind a proxy that strips a path prefix.
const (
	root     = "/ui/"
	homeLink = "./"
)

// baseOf returns the relative URL that leads from the requested page to /ui/.
func baseOf(r *http.Request) string {
	rest, ok := strings.CutPrefix(r.URL.EscapedPath(), root)
	if !ok {
		return "ui/"
	}
	return cmp.Or(strings.Repeat("../", strings.Count(rest, "/")), "./")
}

// redirect sends the browser to a link. http.Redirect would make it an absolute path.
func redirect(w http.ResponseWriter, r *http.Request, link string, status int) {
	w.Header().Set("Location", baseOf(r)+strings.TrimPrefix(link, "./"))
	w.WriteHeader(status)
}

// queuePath returns the link to a queue's page. The name is one segment, so that it cannot be
// confused with the pages below it. Its slashes become tildes, because proxies may decode %2F.
func queuePath(name string) string {
	return "./queues/" + url.PathEscape(strings.ReplaceAll(name, "/", "~"))
}

func queueName(r *http.Request) string { return strings.ReplaceAll(r.PathValue("name"), "~", "/") }

func topicPath(name string) string { return "./topics/" + url.PathEscape(name) }

// with returns a link to u with the given name-value pairs set in its query. An empty value removes a parameter. It
// always removes "done", so that an action's success notice is not shown again.
func with(u *url.URL, pairs ...string) string {
	query := u.Query()
	query.Del("done")
	for i := 0; i < len(pairs); i += 2 {
		query.Del(pairs[i])
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return strings.TrimSuffix("./"+strings.TrimPrefix(u.EscapedPath(), root)+"?"+query.Encode(), "?")
}

// withParameter adds a parameter to a link.
func withParameter(link, name, value string) string {
	link, query, _ := strings.Cut(link, "?")
	values, _ := url.ParseQuery(query) // Cannot fail: the console built the link.
	values.Set(name, value)
	return link + "?" + values.Encode()
}

// localLink returns a link that a request has supplied, or fallback if it could lead out of the console.
func localLink(link, fallback string) string {
	// Browsers resolve dots, also escaped ones, and read a backslash as a slash.
	path, _, _ := strings.Cut(link, "?")
	path, err := url.PathUnescape(path)
	if err != nil || !strings.HasPrefix(link, homeLink) {
		return fallback
	}
	if strings.Contains(path, `\`) || strings.Contains(path, "/..") {
		return fallback
	}
	return link
}
