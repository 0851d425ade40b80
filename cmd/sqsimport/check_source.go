package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

var errQueueAsSource = errors.New("nothing was moved, because the source is the URL of a queue, and --messages moves all queues of a server; " +
	"give the server's URL, and select queues with --prefix, which also matches longer names")

// checkNotAQueue returns errQueueAsSource if the endpoint's address is that of a queue. Servers list all their queues there too.
func (e *endpoint) checkNotAQueue(ctx context.Context) error {
	u, err := url.Parse(*e.Options().BaseEndpoint)
	if err != nil {
		return err
	}
	path := strings.Trim(u.Path, "/")
	if path == "" {
		return nil
	}
	address := u.Scheme + "://" + u.Host + "/" + path

	// The usual forms are rejected even if the queue's name is mistyped.
	_, native := migrate.NativeQueue(address)
	if native || regexp.MustCompile(`^(queue|[0-9]{12})/`).MatchString(path) {
		return errQueueAsSource
	}

	// Any other path can also be a database or a proxy's prefix, so the server decides.
	attributes, err := e.namedAttributes(ctx, &address, api.AttrArn, api.AttrVisibilityTimeout)
	if isTransient(err) || isOutage(err) {
		return fmt.Errorf("checking whether the source is the URL of a queue: %w", err)
	}
	if len(attributes) > 0 {
		return errQueueAsSource
	}
	return nil
}
