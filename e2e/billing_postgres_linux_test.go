//go:build e2e

package e2e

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
)

// nobodyID is the user and the group of a server that root starts, because PostgreSQL refuses to run as root.
const nobodyID = 65534

// postgres is a PostgreSQL server on a loopback address, with a temporary data directory.
type postgres struct {
	t          *testing.T
	programs   string // directory
	dir        string
	host, port string
	url        string
	log        tail
	server     *proc // nil while stopped
}

// newPostgres starts a server from the packages of Debian or Ubuntu, which ends with the test.
func newPostgres(t *testing.T) *postgres {
	t.Helper()
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if err != nil || len(found) == 0 {
		t.Fatal("PostgreSQL is missing; install it with apt-get install postgresql")
	}
	pg := &postgres{t: t, programs: filepath.Dir(found[len(found)-1])}

	listener, err := net.Listen("tcp", ownLoopback()+":0")
	testcheck.Must(t, err)
	pg.host, pg.port, err = net.SplitHostPort(listener.Addr().String())
	testcheck.Must(t, err)
	testcheck.Must(t, listener.Close())

	password := rand.Text()
	pg.url = fmt.Sprintf("postgres://billing:%s@%s:%s/postgres?sslmode=disable", password, pg.host, pg.port)
	pg.createDirectory()
	passwordFile := filepath.Join(pg.dir, "password")
	testcheck.Must(t, os.WriteFile(passwordFile, []byte(password), 0o600))
	testcheck.Must(t, os.Chmod(passwordFile, 0o644)) // for the server's user, whatever the umask; the directory is private
	initdb := pg.command("initdb", "--pgdata=data", "--username=billing", "--pwfile=password", "--auth=scram-sha-256", "--locale=C", "--encoding=UTF8", "--no-sync")
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}

	t.Cleanup(func() {
		pg.stop()
		if t.Failed() {
			t.Logf("PostgreSQL's log:\n%s", &pg.log)
		}
	})
	pg.start()
	return pg
}

func (pg *postgres) createDirectory() {
	if os.Geteuid() != 0 {
		pg.dir = pg.t.TempDir()
		return
	}

	dir, err := os.MkdirTemp("/tmp", "sqsgate-postgres-") // Another user cannot enter root's t.TempDir.
	testcheck.Must(pg.t, err)
	pg.t.Cleanup(func() { testcheck.Must(pg.t, os.RemoveAll(dir)) })
	testcheck.Must(pg.t, os.Chown(dir, nobodyID, nobodyID))
	pg.dir = dir
}

// command prepares a program that needs the data directory.
func (pg *postgres) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(pg.programs, name), args...)
	cmd.Dir = pg.dir
	cmd.Env = []string{"LC_ALL=C"}
	endWithTests(cmd)
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobodyID, Gid: nobodyID}
	}
	return cmd
}

// start waits until the server answers. The machine does not crash, so the server needs no fsync.
func (pg *postgres) start() {
	pg.t.Helper()
	cmd := pg.command("postgres", "-D", "data", "-h", pg.host, "-p", pg.port, "-F", "--unix-socket-directories=", "--log-min-error-statement=panic")
	server, err := startProcess("PostgreSQL", cmd, &pg.log)
	testcheck.Must(pg.t, err)
	pg.server = server
	testcheck.EventuallySucceeds(pg.t, time.Minute, "PostgreSQL's start", func() error {
		return pg.psql("SELECT 1").Run()
	})
}

// stop ends the server as a crash does: a client may not learn whether its transaction was committed.
func (pg *postgres) stop() {
	if pg.server == nil {
		return
	}
	_ = pg.server.cmd.Process.Signal(syscall.SIGQUIT) // fails only if the process has already exited
	<-pg.server.exited
	pg.server = nil
}

func (pg *postgres) psql(sql string) *exec.Cmd {
	cmd := exec.CommandContext(pg.t.Context(), filepath.Join(pg.programs, "psql"), "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--command", sql, pg.url)
	cmd.Env = []string{"LC_ALL=C"}
	return cmd
}

// query returns the values of the result, row by row. They must not contain spaces.
func (pg *postgres) query(sql string) []string {
	pg.t.Helper()
	out, err := pg.psql(sql).CombinedOutput()
	if err != nil {
		pg.t.Fatalf("%s: %v\n%s", sql, err, out)
	}
	return strings.Fields(string(out))
}

// number returns the result of a query for one integer.
func (pg *postgres) number(sql string) int {
	pg.t.Helper()
	n, err := strconv.Atoi(strings.Join(pg.query(sql), " "))
	testcheck.Must(pg.t, err)
	return n
}
