package console

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/topics"
)

type topicList struct {
	Search string
	Rows   []topics.Summary
	Pager  pager
}

func (c *Console) topicsView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "topics"
	p.Title = "SNS topics"
	p.Section = "topics"
	if err := c.awaitCatalog(ctx); err != nil {
		return err
	}
	all, err := c.opts.Gateway.SNS().Summaries(ctx, "", math.MaxInt)
	if err != nil {
		return unavailable(err)
	}
	list := topicList{Search: strings.TrimSpace(r.URL.Query().Get("q"))}
	list.Rows, list.Pager = paginate(r, slices.DeleteFunc(all, func(t topics.Summary) bool { return !matches(t.Name, list.Search) }))
	p.Data = list
	return nil
}

type topicOverview struct {
	*topics.Overview
	HasQueue func(name string) bool
	Rows     []topics.Status
	Pager    pager
}

func (c *Console) topicView(ctx context.Context, r *http.Request, p *page) error {
	name := r.PathValue("name")
	p.template = "topic"
	p.Title = name
	p.Section = "topics"
	if err := c.awaitCatalog(ctx); err != nil {
		return err
	}
	t, err := c.opts.Gateway.SNS().Overview(ctx, name)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return &failure{http.StatusNotFound, "The topic does not exist", fmt.Sprintf("There is no SNS topic named %.512s. It may have been deleted.", name)}
	case err != nil:
		return unavailable(err)
	}
	slices.SortStableFunc(t.List, func(a, b topics.Status) int { return strings.Compare(a.Queue, b.Queue) })
	shown := topicOverview{Overview: t, HasQueue: c.opts.Catalog.Has}
	shown.Rows, shown.Pager = paginate(r, t.List)
	p.Data = shown
	p.BadPolicy = policyDefect(sns.Service, t.Attributes["Policy"])
	p.Suggestions = c.suggestions(r, func(q *catalog.Queue) bool { return t.FIFO || !q.FIFO })
	return nil
}
