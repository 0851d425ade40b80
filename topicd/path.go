package topicd

import (
	"context"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"sqsgate/topicd/store"
)

// maxNameLen is YDB's limit on one path component, in bytes.
const maxNameLen = 255

// resolve turns the path of a request into an absolute one inside the
// database. A path without leading slash is relative to the database that the
// caller named in its x-ydb-database header.
func (s *Server) resolve(ctx context.Context, path string) (string, error) {
	db := s.opts.Database
	v := metadata.ValueFromIncomingContext(ctx, "x-ydb-database")
	if len(v) > 0 && v[0] != "" && "/"+strings.Trim(v[0], "/") != db {
		return "", schemeError("unknown database %q", v[0])
	}
	trimmed := strings.TrimRight(path, "/")
	if !strings.HasPrefix(path, "/") {
		if trimmed == "" {
			return db, nil
		}
		trimmed = db + "/" + trimmed
	}
	if trimmed != db && !strings.HasPrefix(trimmed, db+"/") {
		return "", schemeError("path %q is outside of database %q", path, db)
	}
	if rest := strings.TrimPrefix(trimmed, db); rest != "" {
		for part := range strings.SplitSeq(rest[1:], "/") {
			if err := checkName(part); err != nil {
				return "", err
			}
		}
	}
	if s.isPrivate(trimmed) && fromNetwork(ctx) {
		return "", s.privateError(path)
	}
	return trimmed, nil
}

// privateError returns the denial of a path in Options.Private. Gateways parse its text.
func (s *Server) privateError(path string) error {
	serves := ""
	if s.opts.PrivateServes != "" {
		serves = ", which serves " + s.opts.PrivateServes
	}
	return statusf(Ydb.StatusIds_UNAUTHORIZED, "path %q is reserved for the gateway in this process%s", path, serves)
}

// isPrivate reports whether a path lies in Options.Private.
func (s *Server) isPrivate(path string) bool {
	return below(path, s.opts.Private) && !below(path, s.opts.Ordinary)
}

// roomBelow returns the free disk space that writes to a path need. Those in Options.State need less.
func (s *Server) roomBelow(path string) store.Room {
	if below(path, s.opts.State) && !below(path, s.opts.Ordinary) {
		return store.RoomReserve
	}
	return store.RoomData
}

// below reports whether path is dir or lies below it. It is false for an empty dir.
func below(path, dir string) bool {
	if dir == "" || !strings.HasPrefix(path, dir) {
		return false
	}
	return len(path) == len(dir) || path[len(dir)] == '/'
}

// fromNetwork reports whether a call came over the network, not from this process.
func fromNetwork(ctx context.Context) bool {
	p, ok := peer.FromContext(ctx)
	if !ok || p.Addr == nil {
		return false
	}
	return p.Addr.Network() == "tcp" || p.Addr.Network() == "unix"
}

func checkName(name string) error {
	if name == "" || name == "." || name == ".." {
		return schemeError("path part %q is not allowed", name)
	}
	if len(name) > maxNameLen {
		return schemeError("path part is longer than %d bytes", maxNameLen)
	}
	for i := range len(name) {
		c := name[i]
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_', c == '.':
		default:
			return schemeError("symbol %q is not allowed in the path part %q", c, name)
		}
	}
	return nil
}

func parentOf(path string) string { return path[:strings.LastIndexByte(path, '/')] }

func leafOf(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }
