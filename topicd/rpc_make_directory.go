package topicd

import (
	"context"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/topicd/store"
)

// MakeDirectory creates a directory and its missing parents. It succeeds if the directory exists.
//
// Errors: BAD_REQUEST for the database itself and any path outside it (YDB, core/base/path.cpp
// TrySplitPathByDb); SCHEME_ERROR if a topic is in the way, a name is invalid or the path is too deep;
// PRECONDITION_FAILED beyond the limits of the server (usage.go).
func (s *Server) MakeDirectory(ctx context.Context, req *Ydb_Scheme.MakeDirectoryRequest) (*Ydb_Scheme.MakeDirectoryResponse, error) {
	err := s.unary(ctx, "MakeDirectory", func(ctx context.Context) error { return s.makeDirectory(ctx, req.GetPath()) })
	return &Ydb_Scheme.MakeDirectoryResponse{Operation: operation(nil, err)}, nil
}

func (s *Server) makeDirectory(ctx context.Context, path string) error {
	if path == "" {
		return badRequest("path is empty")
	}
	if full := strings.TrimRight(path, "/"); strings.HasPrefix(path, "/") && !strings.HasPrefix(full, s.opts.Database+"/") {
		return badRequest("Table path not in database, path: %s, database: %s", path, s.opts.Database)
	}
	full, err := s.resolve(ctx, path)
	if err != nil {
		return err
	}
	if err := s.checkDepth(full); err != nil {
		return err
	}
	if err := s.tree.lock(ctx); err != nil {
		return err
	}
	defer s.tree.unlock()
	fresh, err := s.missingDirectories(full)
	if err != nil || len(fresh.entries) == 0 {
		return err
	}
	if err := s.admit(ctx, fresh.usage()); err != nil {
		return err
	}
	if err := s.commit(ctx, s.roomBelow(full), func(b *store.Batch) error { fresh.put(b); return nil }); err != nil {
		return err
	}
	fresh.publish(s.tree)
	return nil
}

// newDirectories are entries that are not in the tree yet, with their stored form.
type newDirectories struct {
	entries []*entry
	values  [][]byte
}

// missingDirectories creates entries for the missing directories down to path. The caller holds the tree's gate.
func (s *Server) missingDirectories(path string) (newDirectories, error) {
	var fresh newDirectories
	at := s.opts.Database
	for name := range strings.SplitSeq(strings.TrimPrefix(path, at), "/") {
		if name == "" {
			continue
		}
		at += "/" + name
		if e := s.tree.get(at); e != nil {
			if !e.isDirectory() {
				return newDirectories{}, schemeError("path %q is not a directory", at)
			}
			continue
		}
		if err := fresh.add(s.tree.nextEntry(at)); err != nil {
			return newDirectories{}, err
		}
	}
	return fresh, nil
}

func (d *newDirectories) add(e *entry) error {
	value, err := e.encode(nil)
	if err != nil {
		return err
	}
	d.entries = append(d.entries, e)
	d.values = append(d.values, value)
	return nil
}

func (d *newDirectories) put(b *store.Batch) {
	for i, e := range d.entries {
		b.PutCounter(e.id)
		b.PutEntry(e.path, d.values[i])
	}
}

func (d *newDirectories) publish(t *tree) {
	for i, e := range d.entries {
		t.put(e, e.usage(nil, d.values[i]))
	}
}

func (d *newDirectories) usage() (u usage) {
	for i, e := range d.entries {
		u = u.plus(e.usage(nil, d.values[i]))
	}
	return u
}
