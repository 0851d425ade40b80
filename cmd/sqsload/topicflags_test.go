package main

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"slices"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Auth_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

// rejectedLogins rejects each login without a reason, and records the database that it names.
type rejectedLogins struct {
	Ydb_Auth_V1.UnimplementedAuthServiceServer
	databases []string
}

func (r *rejectedLogins) Login(ctx context.Context, _ *Ydb_Auth.LoginRequest) (*Ydb_Auth.LoginResponse, error) {
	r.databases = append(r.databases, metadata.ValueFromIncomingContext(ctx, "x-ydb-database")...)
	return &Ydb_Auth.LoginResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_UNAUTHORIZED}}, nil
}

func TestLoginNamesTheDatabaseOfItsUser(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	testcheck.Must(t, err)

	logins := new(rejectedLogins)
	server := grpc.NewServer()
	Ydb_Auth_V1.RegisterAuthServiceServer(server, logins)
	go func() { _ = server.Serve(listener) }() // until GracefulStop

	// The process remembers rejected passwords, so each run needs its own.
	flags := topicFlags{Topic: "grpc://" + listener.Addr().String() + "/tenant", User: "u", Password: rand.Text(), InDatabase: true}
	_, err = flags.connect(t.Context(), false, tlsFlags{})
	server.GracefulStop()

	if !errors.Is(err, ydb.ErrLoginRejected) || !slices.Equal(logins.databases, []string{"/tenant"}) {
		t.Errorf("got %v after logins for %q, want one rejected login for /tenant", err, logins.databases)
	}
}
