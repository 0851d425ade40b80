package admin

import (
	"context"
	"net/http"

	"sqsgate/gateway/operator"
)

// RedriveWarnings is the response to GET /api/queues/<name>/redrive-warnings.
type RedriveWarnings struct {
	Version int `json:"version"`
	// Warnings names the other consumers of the destination's YDB topic that would also get the redriven messages.
	// It is never null.
	Warnings []string `json:"warnings"`
}

func (a *queueAPI) redriveWarnings(ctx context.Context, r *http.Request, name string) (any, error) {
	known := []string{"to", "origins"}
	values, err := parameters(r, known...)
	if err == nil {
		err = rejectEmpty(values, known)
	}
	if err != nil {
		return nil, err
	}

	origins, err := operator.ParseOrigins(values.Get("origins"))
	if err != nil {
		return nil, badRequest("origins is %s, but %v", quoted(values.Get("origins")), err)
	}

	warnings, err := a.queues.CopyWarnings(ctx, name, operator.Copies{To: values.Get("to"), Origins: origins})
	return &RedriveWarnings{Version: APIVersion, Warnings: warnings}, err
}
