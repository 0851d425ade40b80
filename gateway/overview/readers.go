package overview

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
)

// readerChecks limits how many readers are described at a time.
const readerChecks = 8

// Readers implements admin.ReaderEditor.
func (o *Overview) Readers(ctx context.Context, name, reader string) (*admin.ReaderList, error) {
	readers, err := o.findReaders(ctx, name, reader)
	if err != nil {
		return nil, err
	}
	names := readers.Names
	if reader != "" {
		names = []string{reader}
	}

	list := &admin.ReaderList{Version: admin.APIVersion, Readers: make([]admin.Reader, len(names))}
	var describing errgroup.Group
	describing.SetLimit(readerChecks)
	for i, name := range names {
		describing.Go(func() error {
			lag, err := o.broker.Catalog.Lag(ctx, &readers.Queue, name)
			list.Readers[i] = shownReader(name, &lag)
			list.Readers[i].LastError = text(err)
			return nil
		})
	}
	return list, describing.Wait()
}

// findReaders returns the readers of a queue's topic. It fails if reader is neither "" nor one of them.
func (o *Overview) findReaders(ctx context.Context, name, reader string) (*catalog.Readers, error) {
	if err := o.broker.Catalog.Await(ctx); err != nil {
		return nil, errors.Join(admin.ErrNotReady, err)
	}
	readers, err := o.broker.Catalog.Readers(ctx, name)
	switch {
	case err != nil:
		return nil, adminError(err)
	case reader == "", slices.Contains(readers.Names, reader):
		return readers, nil
	case readers.HasConsumer(reader):
		return nil, conflict("the consumer %q belongs to a queue, an SNS topic or YDB itself, and not to a reader", reader)
	}
	return nil, invalidQuery("the topic has no reader %.64q; its readers are %q", reader, readers.Names)
}

func conflict(format string, args ...any) error {
	return fmt.Errorf("%w: %s", admin.ErrConflict, fmt.Sprintf(format, args...))
}

func shownReader(name string, lag *catalog.Lag) admin.Reader {
	out := admin.Reader{
		Name: name, Connected: lag.HasSession, Uncommitted: lag.Uncommitted, AgeSeconds: lag.Age.Seconds(), Partitions: []admin.ReaderPartition{},
	}
	for i := range lag.Partitions {
		p := &lag.Partitions[i]
		out.AgeIsMinimum = out.AgeIsMinimum || p.AgeIsMinimum
		out.Partitions = append(out.Partitions, admin.ReaderPartition{
			ID: p.ID, Active: p.Active, Offset: p.Next, EndOffset: p.End, WaitsFor: append([]int64{}, p.WaitsFor...), Session: p.Reader,
			Uncommitted: p.Uncommitted, AgeSeconds: p.Age.Seconds(), AgeIsMinimum: p.AgeIsMinimum,
		})
	}
	return out
}
