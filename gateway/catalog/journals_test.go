package catalog_test

import (
	"context"

	"sqsgate/gateway/catalog"
)

type journalFunc = func(context.Context, catalog.Queue) error

// fakeJournals implements catalog.Journals. A nil function succeeds.
type fakeJournals struct{ create, remove journalFunc }

func (j fakeJournals) Create(ctx context.Context, q catalog.Queue) error {
	if j.create == nil {
		return nil
	}
	return j.create(ctx, q)
}

func (j fakeJournals) Path(q catalog.Queue) string { return stateOf(q) }

func (j fakeJournals) Remove(ctx context.Context, q catalog.Queue) error {
	if j.remove == nil {
		return nil
	}
	return j.remove(ctx, q)
}
