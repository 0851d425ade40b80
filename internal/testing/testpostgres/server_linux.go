package testpostgres

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testport"
)

// nobodyID is the user and the group of a server that root starts, because PostgreSQL refuses to run as root.
const nobodyID = 65534

// Server is a PostgreSQL server on a loopback address, with a temporary data directory.
type Server struct {
	// URL names its database and its superuser.
	URL string

	t          testing.TB
	programs   string // directory
	dir        string
	password   string
	host, port string
	log        testcheck.Log
	process    *exec.Cmd // nil while stopped
}

// New starts a server from the packages of Debian or Ubuntu, which ends with the test. Without them, it skips the test.
func New(t testing.TB) *Server {
	t.Helper()
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if err != nil || len(found) == 0 {
		t.Skip("it needs PostgreSQL; install it with apt-get install postgresql")
	}
	password := rand.Text()
	s := newServer(t, filepath.Dir(found[len(found)-1]), password)
	passwordFile := filepath.Join(s.dir, "password")
	testcheck.Must(t, os.WriteFile(passwordFile, []byte(password), 0o600))
	// The server's user must be able to read the file, whatever the umask. The directory is private.
	testcheck.Must(t, os.Chmod(passwordFile, 0o644))
	initdb := s.command("initdb", "--pgdata=data", "--locale=C", "--encoding=UTF8", "--no-sync",
		"--username=tester", "--pwfile=password", "--auth=password")
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}

	s.Start()
	return s
}

// newServer returns a server with an address and an empty directory.
func newServer(t testing.TB, programs, password string) *Server {
	s := &Server{t: t, programs: programs, password: password}
	var err error
	s.host, s.port, err = net.SplitHostPort(testport.Reserve(t))
	testcheck.Must(t, err)
	s.URL = fmt.Sprintf("postgres://tester:%s@%s/postgres?sslmode=disable", password, s.Address())
	s.createDirectory()

	t.Cleanup(func() {
		s.Stop()
		if t.Failed() {
			log := s.log.String()
			t.Logf("the end of PostgreSQL's log:\n%s", log[max(0, len(log)-4000):])
		}
	})
	return s
}

// Address returns the server's host and port.
func (s *Server) Address() string { return net.JoinHostPort(s.host, s.port) }

// FailOver crashes the server, and returns a new primary that has all its transactions, as a synchronous standby would. The
// old server comes back as a standby, so it is read-only. It gets no further changes.
func (s *Server) FailOver() *Server {
	s.t.Helper()
	s.Stop()
	primary := newServer(s.t, s.programs, s.password)
	data := filepath.Join(s.dir, "data")
	if out, err := exec.CommandContext(s.t.Context(), "cp", "-a", data, primary.dir).CombinedOutput(); err != nil {
		s.t.Fatalf("copying the data: %v\n%s", err, out)
	}
	primary.Start()

	signal := filepath.Join(data, "standby.signal")
	testcheck.Must(s.t, os.WriteFile(signal, nil, 0o600))
	testcheck.Must(s.t, os.Chmod(signal, 0o644)) // for the server's user
	s.Start()
	return primary
}

func (s *Server) createDirectory() {
	if os.Geteuid() != 0 {
		s.dir = s.t.TempDir()
		return
	}

	dir, err := os.MkdirTemp("/tmp", "sqsgate-postgres-") // Another user cannot enter root's t.TempDir.
	testcheck.Must(s.t, err)
	s.t.Cleanup(func() { testcheck.Must(s.t, os.RemoveAll(dir)) })
	testcheck.Must(s.t, os.Chown(dir, nobodyID, nobodyID))
	s.dir = dir
}

// command prepares a program that needs the data directory. It ends with the tests, even if they time out.
func (s *Server) command(name string, args ...string) *exec.Cmd {
	program := filepath.Join(s.programs, name)
	cmd := exec.Command(program, args...) //nolint:noctx // A cleanup stops it, after the test's context has ended.
	cmd.Dir = s.dir
	cmd.Env = []string{"LC_ALL=C"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobodyID, Gid: nobodyID}
	}
	return cmd
}

// Start waits until the server answers. The machine does not crash, so the server needs no fsync.
func (s *Server) Start() {
	s.t.Helper()
	cmd := s.command("postgres", "-D", "data", "-F", "--log-min-error-statement=panic",
		"-h", s.host, "-p", s.port, "--unix-socket-directories=")
	cmd.Stderr = &s.log
	testcheck.Must(s.t, cmd.Start())
	s.process = cmd
	query := func() error { return s.psql("SELECT 1").Run() }
	testcheck.EventuallySucceeds(s.t, time.Minute, "PostgreSQL's start", query)
}

// Stop ends the server as a crash does: a client may not learn whether its transaction was committed.
func (s *Server) Stop() {
	if s.process == nil {
		return
	}
	_ = s.process.Process.Signal(syscall.SIGQUIT) // fails only if the process has already exited
	_ = s.process.Wait()                          // reports the signal
	s.process = nil
}

// Client prepares a client program, such as pg_dump, for the server's database.
func (s *Server) Client(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), filepath.Join(s.programs, name), append(args, "--dbname", s.URL)...)
	cmd.Env = []string{"LC_ALL=C"}
	return cmd
}

func (s *Server) psql(sql string) *exec.Cmd {
	return s.Client("psql", "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--command", sql)
}

// Query returns the values of the result, row by row. They must not contain spaces.
func (s *Server) Query(sql string) []string {
	s.t.Helper()
	out, err := s.psql(sql).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", sql, err, out)
	}
	return strings.Fields(string(out))
}

// Number returns the result of a query for one integer.
func (s *Server) Number(sql string) int {
	s.t.Helper()
	n, err := strconv.Atoi(strings.Join(s.Query(sql), " "))
	testcheck.Must(s.t, err)
	return n
}
