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
	// ErrInvalidCredentials means that the user or the password is wrong, or that no user is configured.
	ErrInvalidCredentials = errors.New("invalid user or password")
)

// Login returns a token for the static user. It takes the caller's address from the gRPC peer of ctx.
func (a *Authenticator) Login(ctx context.Context, user, password string) (token string, err error) {
	failed := !a.correct(user, password)
	if !a.attempts.allow(remoteAddress(ctx), a.now(), failed) {
		return "", ErrThrottled
	}
	canLockOut := a.lockout != nil && a.required() && user == a.user
	if canLockOut && !a.lockout.allow(a.now(), failed) {
		return "", ErrLockedOut
	}
	if failed {
		return "", ErrInvalidCredentials
	}
	return a.issue(a.now())
}
