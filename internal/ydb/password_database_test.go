package ydb

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Auth_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"sqsgate/internal/testing/testcheck"
)

// requireDatabase rejects the logins that name no database, as a database node does if the client has a certificate.
func requireDatabase(rejection error) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		if metadata.ValueFromIncomingContext(ctx, databaseHeader) != nil {
			return next(ctx, request)
		}

		response, ok := errors.AsType[*Error](rejection)
		if !ok {
			return nil, rejection
		}
		issues := []*Ydb_Issue.IssueMessage{{Message: response.Issues}}
		return &Ydb_Auth.LoginResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: response.Code, Issues: issues}}, nil
	}
}

func TestLoginNamesTheDatabaseIfTheNodeRequiresIt(t *testing.T) {
	const required = "Requests without specified database are not allowed"
	for name, c := range map[string]struct {
		rejection error
		password  string
		accepted  bool
		checks    int // of the password
	}{
		"newest code":             {&Error{Ydb.StatusIds_BAD_REQUEST, required}, "right", true, 1},
		"stable code":             {status.Error(codes.Unauthenticated, "unauthenticated, "+required), "right", true, 1},
		"wrong password":          {&Error{Ydb.StatusIds_BAD_REQUEST, required}, "other", false, 1},
		"another bad request":     {&Error{Ydb.StatusIds_BAD_REQUEST, "Invalid password"}, "right", false, 0},
		"another transport error": {status.Error(codes.Unauthenticated, "Invalid password"), "right", false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
			testcheck.Must(t, err)

			users := &directory{home: "/root/tenant", wrong: "Invalid password"}
			service := grpc.NewServer(grpc.UnaryInterceptor(requireDatabase(c.rejection)))
			Ydb_Auth_V1.RegisterAuthServiceServer(service, users)
			go func() { _ = service.Serve(listener) }() // until Stop
			defer service.Stop()

			login := &passwordLogin{
				user: t.Name(), password: c.password, host: listener.Addr().String(), database: users.home,
				dial: []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())},
			}
			defer accounts.Delete([2]string{login.host, login.user})
			source, err := login.open()
			testcheck.Must(t, err)

			_, err = source.Token(t.Context())
			if err != nil {
				_, err = source.Token(t.Context()) // A wrong password must not be sent again.
			}
			service.GracefulStop()
			if (err == nil) != c.accepted || len(users.asked) != c.checks {
				t.Errorf("the password was checked %d times, want %d; error: %v", len(users.asked), c.checks, err)
			}
		})
	}
}
