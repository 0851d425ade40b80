package admin

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"

	"github.com/gorilla/mux"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/topics"
)

// topicList is the response of /api/topics.
type topicList struct {
	Version int `json:"version"`
	// Topics lists the SNS topics, ordered by name.
	Topics []topics.Summary `json:"topics"`
	// NextPageToken is the `page_token` of the next page. It is empty on the last page.
	NextPageToken string `json:"next_page_token"`
}

// topicDescription is the response of /api/topics/NAME.
type topicDescription struct {
	Version int `json:"version"`
	*topics.Overview
}

// topicAPI serves /api/topics.
type topicAPI struct{ topics *topics.Service }

func (a *queueAPI) registerTopics(r *mux.Router) {
	t := topicAPI{a.queues.SNS()}
	r.HandleFunc("/api/topics", a.serve(t.list))
	r.HandleFunc("/api/topics/{name}", a.serve(t.describe))
}

func (a topicAPI) list(ctx context.Context, r *http.Request) (any, error) {
	query, err := parameters(r, "page_token")
	if err != nil {
		return nil, err
	}
	token := query.Get("page_token")
	after, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || token != "" && !sns.ValidName(string(after)) {
		return nil, badRequest("page_token is %s, which is not a valid page token", quoted(token))
	}
	found, err := a.topics.Summaries(ctx, string(after), defaultLimit+1)
	if err != nil {
		return nil, errors.Join(ErrNotReady, err)
	}
	out := topicList{Version: APIVersion, Topics: found}
	if len(found) > defaultLimit {
		out.Topics = found[:defaultLimit]
		out.NextPageToken = base64.RawURLEncoding.EncodeToString([]byte(found[defaultLimit-1].Name))
	}
	return out, nil
}

func (a topicAPI) describe(ctx context.Context, r *http.Request) (any, error) {
	if _, err := parameters(r); err != nil {
		return nil, err
	}
	name := mux.Vars(r)["name"]
	overview, err := a.topics.Overview(ctx, name)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return nil, &statusError{http.StatusNotFound, fmt.Sprintf("SNS topic %s does not exist", quoted(name))}
	case err != nil:
		return nil, errors.Join(ErrNotReady, err)
	}
	return topicDescription{APIVersion, overview}, nil
}
