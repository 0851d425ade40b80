package process

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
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

// ErrNoMetric means that the server has no such series, or not yet.
var ErrNoMetric = errors.New("the server has no metric")

// Metric returns the sum of a counter or gauge over all its labels. A name with labels selects one series.
func (s *Server) Metric(ctx context.Context, name string) (int64, error) {
	metrics, err := s.get(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	var total float64
	found := false
	for line := range strings.Lines(string(metrics)) {
		if !strings.HasPrefix(line, name+"{") && !strings.HasPrefix(line, name+" ") {
			continue
		}
		n, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
		if err != nil {
			return 0, fmt.Errorf("reading %s: %w", name, err)
		}
		total += n
		found = true
	}
	if !found {
		return 0, fmt.Errorf("%w %s", ErrNoMetric, name)
	}
	return int64(total), nil
}

// Search searches one page of a queue for a text. It returns the number of messages that the server read,
// and the token of the next page, which is empty after the last.
func (s *Server) Search(ctx context.Context, queue, text, pageToken string) (scanned int64, next string, err error) {
	query := url.Values{"contains": {text}}
	if pageToken != "" {
		query.Set("page_token", pageToken)
	}
	response, err := s.get(ctx, "/api/queues/"+url.PathEscape(queue)+"/messages?"+query.Encode())
	if err != nil {
		return 0, "", err
	}
	var page struct {
		Scanned int64  `json:"scanned"`
		Next    string `json:"next_page_token"`
	}
	if err := json.Unmarshal(response, &page); err != nil {
		return 0, "", fmt.Errorf("reading a page of queue %s: %w", queue, err)
	}
	return page.Scanned, page.Next, nil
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
