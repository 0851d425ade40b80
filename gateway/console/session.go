package console

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"sqsgate/gateway/admin"
)

const (
	sessionLifetime = 12 * time.Hour
	maxSignInBytes  = 16 << 10
	// maxCookies limits the session cookies that are checked per request, because each could be a guess at
	// the token. A browser has one cookie for each path prefix.
	maxCookies = 3
)

var errNotSignedIn = errors.New("the request has no token and no session")

// sessions signs session cookies and CSRF tokens. The key is derived from the
// admin token, so every gateway with that token accepts a session, and a new token ends all of them.
type sessions struct {
	required bool
	key      [sha256.Size]byte
	ended    endedSessions
}

func newSessions(token string) *sessions {
	if token == "" {
		return &sessions{key: keyOf(rand.Text())}
	}
	return &sessions{required: true, key: keyOf(token)}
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

// check returns an error unless a request may use the console. session is "" unless the request has a valid
// session cookie.
func (s *sessions) check(r *http.Request) (session string, err error) {
	if !s.required {
		return "", nil
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	bearer := strings.EqualFold(scheme, "Bearer")
	cookies := sessionCookies(r)
	if !bearer && len(cookies) == 0 {
		return "", errNotSignedIn
	}
	// A cookie can be signed with a guessed token, so checking a cookie counts as a sign-in attempt too.
	err = admin.Authenticate(r, func() bool {
		if bearer && s.isToken(token) {
			return true
		}
		for _, cookie := range cookies {
			if _, ok := s.verify(cookie.Value); ok {
				session = cookie.Value
				return true
			}
		}
		return false
	})
	return session, err
}

// verify reports whether a cookie's value is a session that has neither expired nor ended. expiry is in Unix seconds.
func (s *sessions) verify(value string) (expiry int64, ok bool) {
	parts := strings.SplitN(value, ".", 3)
	if len(parts) < 3 || !hmac.Equal([]byte(parts[2]), []byte(s.sign("session", parts[0]+"."+parts[1]))) {
		return 0, false
	}
	expiry, err := strconv.ParseInt(parts[1], 10, 64)
	return expiry, err == nil && time.Now().Unix() < expiry && !s.ended.has(value, expiry)
}

// end makes this gateway reject the sessions of a request.
func (s *sessions) end(r *http.Request) {
	for _, cookie := range sessionCookies(r) {
		if expiry, ok := s.verify(cookie.Value); ok {
			s.ended.add(cookie.Value, expiry)
		}
	}
}

func sessionCookies(r *http.Request) []*http.Cookie {
	cookies := r.CookiesNamed(cookieName(r))
	return cookies[:min(len(cookies), maxCookies)]
}

// csrfToken returns the token that the forms of a session carry. Only an authorized request may see it.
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
	}
	http.SetCookie(w, cookie)
}

// askForToken responds with the sign-in form. next is the link to open after signing in.
func (c *Console) askForToken(w http.ResponseWriter, r *http.Request, next, problem string, cause error) {
	status, reason := http.StatusUnauthorized, "missing or wrong token"
	if errors.Is(cause, admin.ErrTooManyAttempts) {
		status, reason = http.StatusTooManyRequests, "too many wrong tokens"
		problem = "Too many wrong tokens have come from this address. Check the token and try again."
	}
	c.recordDenial(r, reason)
	w.Header().Set("WWW-Authenticate", `Bearer realm="sqsgate"`)
	if polling(r) {
		w.Header().Set("HX-Redirect", next)
	}
	c.render(w, r, &page{template: "sign-in", status: status, Title: "Sign in", Error: problem, Data: next})
}

// renewCSRFToken gives a page the current CSRF token, which a restart or a sign-in in another tab changes. Other origins
// cannot read the response.
func (c *Console) renewCSRFToken(w http.ResponseWriter, r *http.Request) {
	session, err := c.sessions.check(r)
	if err != nil {
		c.askForToken(w, r, homeLink, "", err)
		return
	}
	w.Header().Set("X-Csrf-Token", c.sessions.csrfToken(session))
	w.WriteHeader(http.StatusNoContent)
}

// signIn exchanges the admin token for a session. The form needs no CSRF token, because it holds
// a secret already.
func (c *Console) signIn(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxSignInBytes)
	next := localLink(r.PostFormValue("next"), homeLink)
	if r.Method == http.MethodPost && c.sessions.required {
		token := strings.TrimSpace(r.PostFormValue("token"))
		if err := admin.Authenticate(r, func() bool { return c.sessions.isToken(token) }); err != nil {
			c.askForToken(w, r, next, "This is not the admin token.", err)
			return
		}
		c.opts.Audit.Record(c.event(r, "SignIn", ""))
		setCookie(w, r, c.sessions.begin())
	}
	redirect(w, r, next, http.StatusSeeOther)
}
