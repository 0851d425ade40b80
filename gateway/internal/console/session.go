package console

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	sessionLifetime = 12 * time.Hour
	maxSignInBytes  = 16 << 10
)

// sessions signs session cookies and CSRF tokens. It stores nothing: the key is derived from the
// admin token, so every gateway with that token accepts a session, and a new token ends all of them.
type sessions struct {
	required bool
	key      [sha256.Size]byte
}

func newSessions(token string) sessions {
	if token == "" {
		return sessions{key: keyOf(rand.Text())}
	}
	return sessions{required: true, key: keyOf(token)}
}

func keyOf(token string) [sha256.Size]byte { return sha256.Sum256([]byte("sqsgate console " + token)) }

// isToken compares digests, so that timing reveals nothing about the token.
func (s *sessions) isToken(token string) bool {
	key := keyOf(token)
	return hmac.Equal(key[:], s.key[:])
}

func (s *sessions) sign(purpose, text string) string {
	mac := hmac.New(sha256.New, s.key[:])
	mac.Write([]byte(purpose + " " + text))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// begin returns a new session: NONCE.EXPIRY.SIGNATURE.
func (s *sessions) begin() string {
	claim := rand.Text() + "." + strconv.FormatInt(time.Now().Add(sessionLifetime).Unix(), 10)
	return claim + "." + s.sign("session", claim)
}

// check reports whether a request may use the console. session is "" unless a cookie admits it.
func (s *sessions) check(r *http.Request) (session string, ok bool) {
	if !s.required {
		return "", true
	}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") && s.isToken(token) {
		return "", true
	}
	for _, cookie := range r.CookiesNamed(cookieName(r)) {
		parts := strings.SplitN(cookie.Value, ".", 3)
		if len(parts) < 3 || !hmac.Equal([]byte(parts[2]), []byte(s.sign("session", parts[0]+"."+parts[1]))) {
			continue
		}
		if expiry, err := strconv.ParseInt(parts[1], 10, 64); err == nil && time.Now().Unix() < expiry {
			return cookie.Value, true
		}
	}
	return "", false
}

// csrfToken returns the token that the forms of a session carry. Only an admitted request may see it.
func (s *sessions) csrfToken(session string) string { return s.sign("csrf", session) }

// cookieName includes the port, because browsers share cookies among the ports of a host.
func cookieName(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host) // "" for the default port
	return "sqsgate-session" + port
}

// setCookie sets the session cookie, or removes it if session is "". The cookie names no path, so
// it applies to the directory of the request as the browser sees it, which includes a proxy's prefix.
func setCookie(w http.ResponseWriter, r *http.Request, session string) {
	cookie := &http.Cookie{
		Name: cookieName(r), Value: session, HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https:"),
	}
	if session == "" {
		cookie.MaxAge = -1
		earlier := *cookie // Earlier versions named the path.
		earlier.Path = root
		http.SetCookie(w, &earlier)
	}
	http.SetCookie(w, cookie)
}

// askForToken responds with the sign-in form, which leads to the link next.
func (c *Console) askForToken(w http.ResponseWriter, r *http.Request, next, problem string) {
	c.recordDenial(r, "missing or wrong token")
	w.Header().Set("WWW-Authenticate", `Bearer realm="sqsgate"`)
	if polling(r) {
		w.Header().Set("HX-Redirect", next)
	}
	c.render(w, r, &page{template: "sign-in", status: http.StatusUnauthorized, Title: "Sign in", Error: problem, Data: next})
}

// signIn exchanges the admin token for a session. The form needs no CSRF token, because it holds
// a secret already.
func (c *Console) signIn(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxSignInBytes)
	next := r.PostFormValue("next")
	// A redirect resolves dots, and browsers read a backslash as a slash.
	if !strings.HasPrefix(next, homeLink) || strings.Contains(next, `\`) || strings.Contains(next, "/..") {
		next = homeLink
	}
	if r.Method == http.MethodPost && c.sessions.required {
		if !c.sessions.isToken(strings.TrimSpace(r.PostFormValue("token"))) {
			c.askForToken(w, r, next, "This is not the admin token.")
			return
		}
		c.opts.Audit.Record(c.event(r, "SignIn", ""))
		setCookie(w, r, c.sessions.begin())
	}
	redirect(w, r, next, http.StatusSeeOther)
}
