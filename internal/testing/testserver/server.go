package testserver

import (
	"cmp"
	"errors"
	"net"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/inprocess"
	"sqsgate/topicd"
)

const (
	// Profile is the kind of cluster that tests run on unless they choose another.
	Profile = topicd.ProfileNewest
	// NoProfile selects topicd without a profile, as the binary embeds it.
	NoProfile topicd.Profile = "none"
)

// Server is a running topic server. Its own methods must not be called concurrently.
type Server struct {
	*topicd.Server
	Conn    *ydb.Conn       // in process
	Control *topicd.Control // nil if the server has none

	t       testing.TB
	options topicd.Options
	served  []chan error // the result of each Serve
	closed  bool
}

// Start starts a server with the defaults of Open and a Control. A benchmark gets no Control by default, because a
// Control adds work to every call.
//
// The server is closed by a cleanup, so it outlives everything that the test starts later.
func Start(t testing.TB, o topicd.Options) *Server {
	t.Helper()
	testsize.LimitVirtualTime(t)

	_, benchmark := t.(*testing.B)
	if o.Control == nil && !benchmark {
		o.Control = topicd.NewControl()
	}
	s, err := Open(o)
	testcheck.Must(t, err)
	s.t = t
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("closing the topic server: %v", err)
		}
	})
	return s
}

// Open starts a server for an example, which has no testing.TB. The caller closes it, and cannot use Listen or
// Restart. The profile defaults to Profile, and the store is in memory unless the options name a place for it.
func Open(o topicd.Options) (*Server, error) {
	o.Profile = cmp.Or(o.Profile, Profile)
	if o.Profile == NoProfile {
		o.Profile = ""
	}
	if o.FS == nil && o.DataDir == "" && o.MemoryBytes == 0 {
		o.FS = vfs.NewMem()
	}
	s := &Server{options: o}
	if err := s.open(); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Server) open() error {
	options := s.options
	if disk, ok := options.FS.(*vfs.MemFS); ok {
		options.FS = leanDisk{disk}
	}

	server, err := topicd.New(options)
	if err != nil {
		return err
	}
	s.Server = server
	s.Conn = ydb.InProcess(cmp.Or(s.options.Database, "/local"), inprocess.NewChannel(), server.Register)
	s.Control = s.options.Control
	s.closed = false
	return nil
}

// Listen serves a free loopback port until the server is closed, and returns its host:port.
func (s *Server) Listen() string {
	s.t.Helper()
	lis, err := new(net.ListenConfig).Listen(s.t.Context(), "tcp", "127.0.0.1:0")
	testcheck.Must(s.t, err)
	s.ListenOn(lis)
	return lis.Addr().String()
}

// ListenOn serves the caller's listener until the server is closed.
func (s *Server) ListenOn(lis net.Listener) {
	server := s.Server
	served := make(chan error, 1)
	s.served = append(s.served, served)
	go func() { served <- server.Serve(lis) }()
}

// Restart closes the server and starts another with the same options. A disk that is not nil replaces the file
// system, for example with a crash clone. Conn and Control are replaced, and the listeners stay closed.
func (s *Server) Restart(disk vfs.FS) {
	s.t.Helper()
	testcheck.Must(s.t, s.Close())
	if disk != nil {
		s.options.FS = disk
	}
	if s.options.Control != nil {
		s.options.Control = topicd.NewControl() // a Control serves one server
	}
	testcheck.Must(s.t, s.open())
}

// Close stops the server and waits for its listeners. Further calls return nil, so a test can handle an error that
// it expects.
func (s *Server) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	err := s.Server.Close()
	for _, served := range s.served {
		err = errors.Join(err, <-served)
	}
	s.served = nil
	return err
}
