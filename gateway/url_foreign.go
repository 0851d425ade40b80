package gateway

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/request"
)

// foreignName returns the queue name in the path of another server's queue URL, or "" if the path
// has none of these forms:
//
//	queue/NAME                  ElasticMQ, GoAWS, older LocalStack
//	queue/REGION/ACCOUNT/NAME   LocalStack's path strategy
//	CONTEXT/ACCOUNT/NAME        ElasticMQ with a context path
//	FOLDER/QUEUE-ID/NAME        Yandex Message Queue
func foreignName(path string) string {
	front, name, found := strings.CutLast(path, "/")
	if !found {
		return ""
	}
	first, second, _ := strings.Cut(front, "/")
	isYandexPath := isYandexID(first) && isYandexID(second)
	if front == "queue" || isAccount(front[strings.LastIndexByte(front, '/')+1:]) || isYandexPath {
		return name
	}
	return ""
}

// isYandexID reports whether s has the form of a Yandex Cloud resource ID.
func isYandexID(s string) bool {
	return len(s) == 20 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789") == ""
}

// queueName returns the queue that a request is for. A URL in the format of another SQS server, such as ElasticMQ,
// resolves to its last path segment, unless a queue has the whole path as its name.
func (s *Server) queueName(ctx context.Context, c *request.Call, queueURL string) (string, error) {
	path, err := s.nameOf(c.HTTP, queueURL)
	if err != nil {
		return "", err
	}
	name := foreignName(path)
	if name == "" || !s.isForeignURL(c.HTTP, queueURL) {
		return path, nil
	}
	queues := s.catalog
	if err := queues.Await(ctx); err != nil {
		return "", err
	}
	if _, known := queues.Cached(path); known {
		return path, nil
	}
	// If the URL's last segment names a known queue, use it. Asking YDB for a topic at the whole path would cost a call
	// per request, and the catalog's periodic scan finds such a topic anyway.
	if _, known := queues.Cached(name); known || !c.May(path) {
		return name, nil
	}
	if _, err = s.broker.Lookup(ctx, path); errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrInvalidName) {
		return name, nil
	}
	return path, err
}

// isForeignURL reports whether a queue URL may be in the format of another SQS server. It returns false for a bare
// queue name and for this server's own URL formats, so that those are never reinterpreted as another queue.
func (s *Server) isForeignURL(r *http.Request, queueURL string) bool {
	path, err := pathOf(r, queueURL)
	_, own := s.nameOfPath(path)
	return err == nil && !own && strings.HasPrefix(path, "/")
}
