package auth

import (
	"context"
	"errors"
)

// These errors are the reasons for which Login rejects an attempt.
var (
	// ErrThrottled means that the caller's address has too many failed logins. The password may be right.
	ErrThrottled = errors.New("too many failed logins from this address")
	// ErrLockedOut means that the user is locked; see Options.Lockout. The password may be right.
	ErrLockedOut = errors.New("too many failed password attempts")
	// ErrUnknownUser means that another user is configured, or none.
	ErrUnknownUser = errors.New("invalid user")
	// ErrWrongPassword means that the user exists, but has another password.
	ErrWrongPassword = errors.New("invalid password")
)

// Login returns a token for the static user. It takes the caller's address from the gRPC peer of ctx.
func (a *Authenticator) Login(ctx context.Context, user, password string) (token string, err error) {
	failed := !a.correct(user, password)
	if !a.attempts.allow(remoteAddress(ctx), a.now(), failed) {
		return "", ErrThrottled
	}
	if !a.required() || user != a.user {
		return "", ErrUnknownUser
	}
	if a.lockout != nil && !a.lockout.allow(a.now(), failed) {
		return "", ErrLockedOut
	}
	if failed {
		return "", ErrWrongPassword
	}
	return a.issue(a.now())
}
