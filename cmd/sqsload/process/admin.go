package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
)

// Profile writes a profile of the server into a file: name is a page below
// /debug/pprof/, with its query.
func (s *Server) Profile(ctx context.Context, name, file string) error {
	profile, err := s.get(ctx, "/debug/pprof/"+name)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, profile, 0o644); err != nil {
		return fmt.Errorf("saving profile %s: %w", name, err)
	}
	return nil
}

// Sessions returns the number of open sessions at the embedded topic server. Each is a gRPC stream.
func (s *Server) Sessions(ctx context.Context) (int64, error) {
	metrics, err := s.get(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	total, found := 0.0, false
	for line := range strings.Lines(string(metrics)) {
		if strings.HasPrefix(line, "sqsgate_topicd_sessions{") {
			n, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, '}')+1:]), 64)
			if err != nil {
				return 0, fmt.Errorf("reading sqsgate_topicd_sessions: %w", err)
			}
			total, found = total+n, true
		}
	}
	if !found {
		return 0, errors.New("the server has no metric sqsgate_topicd_sessions")
	}
	return int64(total), nil
}

// LiveBytes runs the server's garbage collector, and returns the size of its heap and stacks.
func (s *Server) LiveBytes(ctx context.Context) (int64, error) {
	profile, err := s.get(ctx, "/debug/pprof/heap?gc=1&debug=1")
	if err != nil {
		return 0, err
	}
	var total int64
	for _, label := range []string{"\n# HeapAlloc = ", "\n# Stack = "} {
		_, rest, _ := strings.Cut(string(profile), label)
		var n int64
		if _, err := fmt.Sscan(rest, &n); err != nil {
			return 0, fmt.Errorf("reading the heap profile: %w", err)
		}
		total += n
	}
	return total, nil
}

// get returns a page of the admin port.
func (s *Server) get(ctx context.Context, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.ready.Admin+path, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("fetching %s: %w", path, err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("fetching %s: %w", path, err)
	}
	defer func() { _ = response.Body.Close() }() // The body has been read or abandoned.
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("fetching %s: status %s", path, response.Status)
	}
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, fmt.Errorf("fetching %s: %w", path, err)
	}
	return page, nil
}
