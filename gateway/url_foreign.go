package gateway

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"sqsgate/gateway/catalog"
)

// foreignName returns the queue name in the path of another server's queue URL, or "" if the path
// has none of these forms:
//
//	queue/NAME                  ElasticMQ, GoAWS, older LocalStack
//	queue/REGION/ACCOUNT/NAME   LocalStack's path strategy
//	CONTEXT/ACCOUNT/NAME        ElasticMQ with a context path
//	FOLDER/QUEUE-ID/NAME        Yandex Message Queue
func foreignName(path string) string {
	i := strings.LastIndexByte(path, '/')
	if i < 0 {
		return ""
	}
	front, name := path[:i], path[i+1:]
	first, second, _ := strings.Cut(front, "/")
	if front == "queue" || isAccount(front[strings.LastIndexByte(front, '/')+1:]) || isYandexID(first) && isYandexID(second) {
		return name
	}
	return ""
}

// isYandexID reports whether s has the form of a Yandex Cloud resource ID.
func isYandexID(s string) bool {
	return len(s) == 20 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789") == ""
}

// queueName returns the queue that a request is for. A URL in the form of another server resolves
// to its last part, unless a queue has the whole path as its name.
func (s *Server) queueName(ctx context.Context, c *call, queueURL string) (string, error) {
	path, err := s.nameOf(c.request, queueURL)
	if err != nil {
		return "", err
	}
	name := foreignName(path)
	if name == "" || !s.isForeignURL(c.request, queueURL) {
		return path, nil
	}
	queues := s.opts.Catalog
	if err := queues.Await(ctx); err != nil {
		return "", err
	}
	if _, known := queues.Look(path); known {
		return path, nil
	}
	// Only the first request looks for a topic at the path; after that, the periodic scan finds one.
	if _, known := queues.Look(name); known || !c.may(path) {
		return name, nil
	}
	if _, err = s.queues.get(ctx, path); errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrInvalidName) {
		return name, nil
	}
	return path, err
}

// isForeignURL reports whether a queue URL can be another server's. A bare name and this server's
// own forms always mean exactly the queue that they name.
func (s *Server) isForeignURL(r *http.Request, queueURL string) bool {
	path, err := pathOf(r, queueURL)
	_, own := s.nameOfPath(path)
	return err == nil && !own && strings.HasPrefix(path, "/")
}
