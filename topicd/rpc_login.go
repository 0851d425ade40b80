package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"
)

// Login issues a token to the static user. It is valid for Options.TokenLifetime.
//
// Errors: UNAUTHORIZED for a wrong user or password, if no user is configured, or if a profile has locked the user;
// OVERLOADED if the address has too many failed logins, even if this password is right.
func (s *Server) Login(ctx context.Context, req *Ydb_Auth.LoginRequest) (*Ydb_Auth.LoginResponse, error) {
	result := new(Ydb_Auth.LoginResult)
	err := s.unary(ctx, "Login", func(context.Context) error {
		failed := !s.tokens.correct(req.GetUser(), req.GetPassword())
		if !s.tokens.attempts.allow(remoteAddress(ctx), s.tokens.now(), failed) {
			return statusf(Ydb.StatusIds_OVERLOADED, "Too many failed logins from this address; retry in one second")
		}
		lockout := s.tokens.lockout
		canLockOut := lockout != nil && s.tokens.required() && req.GetUser() == s.tokens.user
		if canLockOut && !lockout.allow(s.tokens.now(), failed) {
			return statusf(Ydb.StatusIds_UNAUTHORIZED, "User %s login denied: too many failed password attempts", s.tokens.user)
		}
		if failed {
			return statusf(Ydb.StatusIds_UNAUTHORIZED, "Invalid user or password")
		}
		token, err := s.tokens.issue(s.tokens.now())
		result.Token = token
		return err
	})
	return &Ydb_Auth.LoginResponse{Operation: operation(result, err)}, nil
}
