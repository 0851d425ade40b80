package topicd

import (
	"context"
	"errors"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"

	"sqsgate/topicd/internal/auth"
)

// Login issues a token to the static user. It is valid for Options.TokenLifetime.
//
// Errors: UNAUTHORIZED for a wrong user or password, if no user is configured, or if a profile has locked the user;
// OVERLOADED if the address has too many failed logins, even if this password is right.
// The text tells an unknown user from a wrong password, as YDB's does, because clients then look for the user in the database.
func (s *Server) Login(ctx context.Context, req *Ydb_Auth.LoginRequest) (*Ydb_Auth.LoginResponse, error) {
	result := new(Ydb_Auth.LoginResult)
	err := s.unary(ctx, "Login", func(context.Context) error {
		token, err := s.auth.Login(ctx, req.GetUser(), req.GetPassword())
		switch {
		case errors.Is(err, auth.ErrThrottled):
			return statusf(Ydb.StatusIds_OVERLOADED, "Too many failed logins from this address; retry in one second")
		case errors.Is(err, auth.ErrLockedOut):
			return statusf(Ydb.StatusIds_UNAUTHORIZED, "User %s login denied: too many failed password attempts", s.opts.User)
		case errors.Is(err, auth.ErrUnknownUser):
			return statusf(Ydb.StatusIds_UNAUTHORIZED, "Invalid user")
		case errors.Is(err, auth.ErrWrongPassword):
			return statusf(Ydb.StatusIds_UNAUTHORIZED, "Invalid password")
		}
		result.Token = token
		return err
	})
	return &Ydb_Auth.LoginResponse{Operation: operation(result, err)}, nil
}
