package ydb

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Auth_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/testing/testcheck"
)

func TestRejectedPasswordIsHeldBack(t *testing.T) {
	for name, c := range map[string]struct {
		response *Error
		want     []int // the minutes in which the password is sent
	}{
		"wrong":       {&Error{Ydb.StatusIds_UNAUTHORIZED, "Invalid password"}, []int{0, 65, 195, 455}},
		"no reason":   {&Error{Ydb.StatusIds_UNAUTHORIZED, ""}, []int{0, 65, 195, 455}},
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
				if err == nil || errors.Is(err, ErrLoginRejected) != (name == "wrong" || name == "no reason") {
					t.Fatalf("%s: %v", name, err)
				}
				if err := a.login(t.Context(), "new", func() error { return nil }); err != nil {
					t.Fatalf("%s: another password: %v", name, err)
				}
				testcheck.Sleep(5 * time.Minute)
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

// directory is a login service that looks for its one user as YDB does: in the database that the request names, or else in the root.
type directory struct {
	Ydb_Auth_V1.UnimplementedAuthServiceServer
	home           string // the database of the user; empty for the root
	unknown, wrong string // the texts of the two rejections
	asked          []string
}

func (d *directory) Login(ctx context.Context, r *Ydb_Auth.LoginRequest) (*Ydb_Auth.LoginResponse, error) {
	database := strings.Join(metadata.ValueFromIncomingContext(ctx, "x-ydb-database"), ",")
	d.asked = append(d.asked, database)

	text := d.unknown
	if database == d.home {
		text = d.wrong
		if r.GetPassword() == "right" {
			return new(issuer).Login(ctx, &Ydb_Auth.LoginRequest{})
		}
	}
	issues := []*Ydb_Issue.IssueMessage{{Message: text}}
	return &Ydb_Auth.LoginResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_UNAUTHORIZED, Issues: issues}}, nil
}

// logIn serves the directory in memory, and requests a token. After a failure it requests one again, which must not
// reach the directory.
func (d *directory) logIn(t *testing.T, login *passwordLogin) error {
	t.Helper()
	listener := bufconn.Listen(1 << 16)
	service := grpc.NewServer()
	Ydb_Auth_V1.RegisterAuthServiceServer(service, d)
	go func() { _ = service.Serve(listener) }() // until GracefulStop
	defer service.GracefulStop()

	login.user = "u"
	login.host = "127.0.0.1:0"
	login.dial = []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }),
	}
	defer accounts.Delete([2]string{login.host, login.user})
	source, err := login.open()
	testcheck.Must(t, err)

	_, err = source.Token(t.Context())
	if err != nil {
		_, _ = source.Token(t.Context()) // The caller checks d.asked.
	}
	return err
}

func TestLoginNamesTheDatabaseOnlyForAnUnknownUser(t *testing.T) {
	const database, unknown, wrong = "/root/tenant", "Cannot find user: u", "Invalid password"
	once, twice := []string{""}, []string{"", database}
	for name, c := range map[string]struct {
		users    *directory
		password string
		accepted bool
		asked    []string
	}{
		"user of the cluster":         {&directory{unknown: unknown}, "right", true, once},
		"user of the database":        {&directory{home: database, unknown: unknown}, "right", true, twice},
		"older server":                {&directory{home: database, unknown: "Invalid user"}, "right", true, twice},
		"name of a group in the root": {&directory{home: database, unknown: "u is a group"}, "right", true, twice},
		"wrong in the cluster":        {&directory{wrong: wrong}, "other", false, once},
		"wrong in the database":       {&directory{home: database, unknown: unknown, wrong: wrong}, "other", false, twice},
		"ambiguous rejection":         {&directory{wrong: "Invalid user or password"}, "other", false, once},
		"locked":                      {&directory{wrong: "User u is not permitted to log in"}, "other", false, once},
		"unknown everywhere":          {&directory{home: "/root/other", unknown: unknown}, "right", false, twice},
	} {
		t.Run(name, func(t *testing.T) {
			err := c.users.logIn(t, &passwordLogin{password: c.password, database: database})
			if (err == nil) != c.accepted || errors.Is(err, ErrLoginRejected) == c.accepted {
				t.Errorf("got %v", err)
			}
			if !slices.Equal(c.users.asked, c.asked) {
				t.Errorf("the logins named the databases %q, want %q", c.users.asked, c.asked)
			}
		})
	}
}

func TestLoginWithHiddenReasons(t *testing.T) {
	const database, set, remove = "/root/tenant", "set --ydb-user-in-database", "remove --ydb-user-in-database"
	for name, c := range map[string]struct {
		home, password string
		inDatabase     bool
		named, advice  string // advice is empty if the login succeeds
	}{
		"user of the cluster":   {password: "right"},
		"user of the database":  {home: database, password: "right", inDatabase: true, named: database},
		"missing setting":       {home: database, password: "right", advice: set},
		"needless setting":      {password: "right", inDatabase: true, named: database, advice: remove},
		"wrong in the cluster":  {password: "other", advice: set},
		"wrong in the database": {home: database, password: "other", inDatabase: true, named: database, advice: remove},
	} {
		for _, text := range []string{"", "Authentication failed", "Invalid user or password"} {
			users := &directory{home: c.home, unknown: text, wrong: text}
			err := users.logIn(t, &passwordLogin{password: c.password, database: database, inDatabase: c.inDatabase})

			if c.advice == "" {
				testcheck.Must(t, err)
			} else if !errors.Is(err, ErrLoginRejected) || !strings.Contains(err.Error(), c.advice) {
				t.Errorf("%s, text %q: got %v, want the advice to %s", name, text, err, c.advice)
			}
			if !slices.Equal(users.asked, []string{c.named}) {
				t.Errorf("%s, text %q: the logins named the databases %q, want only %q", name, text, users.asked, c.named)
			}
		}
	}
}

func TestRejectionWithAReasonGetsNoAdvice(t *testing.T) {
	for _, reason := range []string{"Invalid password", "Cannot find user 'u'", "User u login denied: too many failed password attempts", noSigningKey} {
		users := &directory{unknown: reason, wrong: reason}
		err := users.logIn(t, &passwordLogin{password: "other", database: "/root/tenant"})

		if err == nil || !strings.Contains(err.Error(), reason) || strings.Contains(err.Error(), "--ydb-user-in-database") {
			t.Errorf("%s: got %v", reason, err)
		}
	}
}

func TestUserInDatabaseReachesTheLogin(t *testing.T) {
	address := new(issuer).serveGRPC(t, &server{}, nil)
	c := dial(t, Options{DSN: "grpc://" + address + "/local", User: t.Name(), Password: "hush", UserInDatabase: true})
	wantNotReady(t, c, "remove --ydb-user-in-database")
}
