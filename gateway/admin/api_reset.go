package admin

import (
	"context"
	"fmt"
	"net/http"
)

// resetResult is the response to POST /api/reset.
type resetResult struct {
	Version int `json:"version"`
}

// reset serves POST /api/reset.
func (a *queueAPI) reset(ctx context.Context, r *http.Request) (any, error) {
	if err := a.mayUseMessages(r); err != nil {
		return nil, err
	}
	if _, err := parameters(r); err != nil {
		return nil, err
	}
	switch {
	case a.opts.Reset == nil:
		return nil, &statusError{http.StatusForbidden, "a reset needs the embedded server, with --in-memory or --allow-reset"}
	case a.opts.ReadOnly:
		return nil, &statusError{http.StatusForbidden, "the gateway runs with --console-read-only, which rejects a reset"}
	}
	if err := a.opts.Reset(ctx); err != nil {
		return nil, &statusError{http.StatusServiceUnavailable, fmt.Sprintf("the reset is incomplete, and can be retried: %v", err)}
	}
	return resetResult{Version: APIVersion}, nil
}
