package ydb

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

func TestRejectedPasswordIsHeldBack(t *testing.T) {
	for name, c := range map[string]struct {
		response *Error
		want     []int // the minutes in which the password is sent
	}{
		"wrong":       {&Error{Ydb.StatusIds_UNAUTHORIZED, "Invalid password"}, []int{0, 65, 195, 455}},
		"no key yet":  {&Error{Ydb.StatusIds_UNAUTHORIZED, "No key to generate token"}, []int{0, 5, 10, 15}},
		"unavailable": {&Error{Ydb.StatusIds_UNAVAILABLE, ""}, []int{0, 5, 10, 15}},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := newAccount()
			var sent []int
			for minute := 0; minute < 600 && len(sent) < len(c.want); minute += 5 {
				err := a.login(t.Context(), "old", func() error {
					sent = append(sent, minute)
					return c.response
				})
				if err == nil || errors.Is(err, ErrLoginRejected) != (name == "wrong") {
					t.Fatalf("%s: %v", name, err)
				}
				if err := a.login(t.Context(), "new", func() error { return nil }); err != nil {
					t.Fatalf("%s: another password: %v", name, err)
				}
				<-time.After(5 * time.Minute)
			}
			if !slices.Equal(sent, c.want) {
				t.Errorf("%s: sent in the minutes %v, want %v", name, sent, c.want)
			}
		})
	}
}

func TestConnectionsShareARejection(t *testing.T) {
	i := &issuer{}
	o := Options{DSN: "grpc://" + i.serveGRPC(t, &server{}, nil) + "/local", User: t.Name(), Password: "hush"}
	var conns []*Conn
	for range 5 {
		conns = append(conns, dial(t, o))
	}
	for _, c := range conns {
		wantNotReady(t, c, "UNAUTHORIZED", "not sent again until")
		if err := <-c.LoginRejected(); !errors.Is(err, ErrLoginRejected) {
			t.Errorf("got %v", err)
		}
	}
	if n := i.wrongPasswords.Load(); n != 1 {
		t.Errorf("the password was sent %d times", n)
	}
}

func TestPasswordFileIsReadAgain(t *testing.T) {
	t.Parallel()
	i, s, path := &issuer{}, &server{}, tempFile(t, "hush0\n")
	i.password.Store("hush0")
	c := dial(t, Options{DSN: "grpc://" + i.serveGRPC(t, s, nil) + "/local", User: t.Name(), Password: "hush0", PasswordFile: path})
	wantTicket(t, c, s, "token0")
	// relogin makes the cluster reject the token until the connection has a new one.
	relogin := func() {
		t.Helper()
		want := fmt.Sprint("token", i.generation.Add(1))
		s.rejected.Store(true)
		wantNotReady(t, c, "token has expired")
		s.rejected.Store(false)
		wantTicket(t, c, s, want)
	}
	rewrite(t, path, "")
	relogin()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	relogin()

	i.password.Store("hush1")
	s.rejected.Store(true)
	wantNotReady(t, c, "not sent again until")
	i.generation.Store(9)
	s.rejected.Store(false)
	rewrite(t, path, "hush1\n")
	wantTicket(t, c, s, "token9")
	if n := i.wrongPasswords.Load(); n != 1 || len(c.LoginRejected()) > 0 {
		t.Errorf("%d wrong passwords; reported as a first login: %v", n, len(c.LoginRejected()) > 0)
	}
}
