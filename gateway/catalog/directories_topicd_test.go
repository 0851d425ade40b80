package catalog_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func (s *server) makeDirectory(dir string) {
	s.t.Helper()
	resp, err := s.scheme.MakeDirectory(s.ctx(), &Ydb_Scheme.MakeDirectoryRequest{Path: dir})
	if err := ydb.Operation(resp.GetOperation(), err, nil); err != nil {
		s.t.Fatal(err)
	}
}

// children lists what is in a directory, nil if there is none.
func (s *server) children(dir string) (names []string) {
	s.t.Helper()
	resp, err := s.scheme.ListDirectory(s.ctx(), &Ydb_Scheme.ListDirectoryRequest{Path: dir})
	var result Ydb_Scheme.ListDirectoryResult
	err = ydb.Operation(resp.GetOperation(), err, &result)
	if err != nil && !ydb.Missing(err) {
		s.t.Fatal(err)
	}
	for _, c := range result.GetChildren() {
		names = append(names, c.GetName())
	}
	return names
}

// A directory is removed with the last queue in it.
func TestEmptyDirectoriesGo(t *testing.T) {
	s := newServer(t)
	c, _ := s.gateway(nil)
	for _, name := range []string{"a/b/c/q", "a/b/r"} {
		if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: name}); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		delete string
		left   []string
	}{{"a/b/c/q", []string{"r"}}, {"a/b/r", nil}} {
		if _, err := c.Delete(s.ctx(), tt.delete); err != nil {
			t.Fatal(err)
		}
		if got := s.children("/local/a/b"); !slices.Equal(got, tt.left) {
			t.Errorf("a/b has %q after the end of %s", got, tt.delete)
		}
	}
	if got := s.children("/local"); slices.Contains(got, "a") {
		t.Errorf("the database has %q", got)
	}
	// Concurrent creates and deletes in one directory do not fail because it was removed.
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() {
			for range 20 {
				name := fmt.Sprint("dir/q", i)
				if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: name}); err != nil {
					t.Error(err)
					return
				}
				if _, err := c.Delete(s.ctx(), name); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}

// Directories without topics are listed with backoff, and a new topic in one is still found.
func TestBareDirectoriesRest(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		for i := range 100 {
			s.makeDirectory(fmt.Sprintf("/local/bare%d/x", i))
		}
		s.createTopic("/local/used/q", consumer)
		var mu sync.Mutex
		listed := map[string]int{}
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if req, ok := p.Message.(*Ydb_Scheme.ListDirectoryRequest); ok {
				mu.Lock()
				listed[strings.TrimRight(strings.TrimPrefix(req.GetPath(), "/local/"), "0123456789/x")]++
				mu.Unlock()
			}
			return topicd.Fault{}
		})
		c, _ := s.gateway(func(o *catalog.Options) { o.RefreshInterval = 10 * time.Second })
		testcheck.Sleep(time.Hour)
		mu.Lock()
		if bare, used := listed["bare"], listed["used"]; used < 350 || bare > 200*360/maxRest+200*6 {
			t.Errorf("in an hour bare directories were listed %d times, the used one %d times", bare, used)
		}
		mu.Unlock()
		s.createTopic("/local/bare7/x/late", consumer)
		if _, err := c.Get(s.ctx(), "bare7/x/late"); err != nil {
			t.Errorf("a queue in a directory that rests: %v", err)
		}
		s.createTopic("/local/bare8/x/late", consumer)
		testcheck.Sleep(maxRest * 11 * time.Second)
		if !c.Has("bare8/x/late") {
			t.Error("a topic in a directory that rested is not found")
		}
	})
}

const maxRest = 32 // scans
