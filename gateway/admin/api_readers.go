package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/gorilla/mux"

	"sqsgate/internal/audit"
)

// ReaderTimeout bounds an action on a reader. At YDB's lowest read quota, each of its reads can wait half a minute for the
// one before it. The admin port's write timeout is at least 80 seconds.
const ReaderTimeout = 75 * time.Second

// readerAction describes the route of an action on a reader.
type readerAction struct {
	name               string
	auditName          string // "" if the action changes nothing
	required, optional []string
}

// registerReaders adds the routes of a topic's readers. For an action, GET returns a preview, and POST applies it.
func (a *queueAPI) registerReaders(r *mux.Router) {
	const queue = "/api/queues/{name:.+}"
	r.HandleFunc(queue+"/{list:readers}", a.serve(a.read(func(ctx context.Context, r *http.Request, name string) (any, error) {
		query, err := parameters(r, "reader")
		if err != nil {
			return nil, err
		}
		return a.queues.Readers(ctx, name, query.Get("reader"))
	})))

	for _, action := range []readerAction{
		{ReaderPeek, "", []string{"reader"}, []string{"partition", "body_limit"}},
		{ReaderSeek, "SeekReader", []string{"reader", "to"}, []string{"plan"}},
		{ReaderSkip, "SkipReaderMessage", []string{"reader", "partition", "offset"}, []string{"body_limit"}},
		{ReaderDrop, "DropReader", []string{"reader"}, nil},
	} {
		path := queue + "/{list:readers/" + action.name + "}"
		if action.auditName != "" {
			r.HandleFunc(path, a.serveWithin(ReaderTimeout, a.change(a.changeReader(action)))).Methods(http.MethodPost)
		}
		r.HandleFunc(path, a.serveWithin(ReaderTimeout, a.read(a.previewReader(action))))
	}
}

func (a *queueAPI) previewReader(action readerAction) func(context.Context, *http.Request, string) (any, error) {
	return func(ctx context.Context, r *http.Request, name string) (any, error) {
		request, err := action.parse(r, a.opts.Now().UTC())
		if err != nil {
			return nil, err
		}
		result, err := a.queues.ActOnReader(ctx, name, request)
		if err == nil && result.Message != nil {
			a.recordPeek(r, name, &MessageQuery{Partition: &result.Message.Partition, Offset: result.Message.Offset}, 1)
		}
		return result, err
	}
}

func (a *queueAPI) changeReader(action readerAction) changeHandler {
	return func(ctx context.Context, r *http.Request, record *audit.Event) (any, error) {
		request, err := action.parse(r, a.opts.Now().UTC())
		if err != nil {
			return nil, err
		}

		// A client that disconnects must not stop a seek halfway.
		deadline, _ := ctx.Deadline()
		ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
		defer cancel()
		result, err := a.queues.ActOnReader(ctx, record.Resource, request)

		query := r.URL.Query()
		query.Del("plan")
		record.Action = action.auditName
		record.Detail = query.Encode()
		if err == nil {
			record.Detail += fmt.Sprintf("; skipped %d; repeated %d", result.Skipped, result.Repeated)
		}
		if err == nil && result.DroppedTopic != "" {
			record.Detail += "; dropped " + result.DroppedTopic
		}
		auditOutcome(record, err)
		return result, err
	}
}

// parse reads the parameters of the action. Ages count back from now.
func (action readerAction) parse(r *http.Request, now time.Time) (request ReaderRequest, err error) {
	values, err := parameters(r, slices.Concat(action.required, action.optional)...)
	if err == nil {
		err = rejectEmpty(values, action.optional)
	}
	if err == nil {
		err = rejectIgnoredConditions(r, values)
	}
	if err != nil {
		return request, err
	}
	for _, name := range action.required {
		if values.Get(name) == "" {
			return request, badRequest("%s is required", name)
		}
	}

	request = ReaderRequest{
		Action: action.name, Reader: values.Get("reader"), Apply: r.Method == http.MethodPost, To: values.Get("to"), Plan: values.Get("plan"),
	}
	if request.MessageQuery, err = ParseMessageQuery(values, now); err != nil {
		return request, err
	}
	request.Since, err = ParseSeekTime(request.To, now)
	return request, err
}

// ParseSeekTime returns the target of a seek in Unix milliseconds, or 0 if that is not a time. It reads times and ages as
// ParseMessageQuery does.
func ParseSeekTime(to string, now time.Time) (int64, error) {
	if to == SeekOldest || to == SeekEnd {
		return 0, nil
	}
	p := parser{values: url.Values{"to": {to}}}
	since, _ := p.period("to", now)
	if p.err != nil {
		return 0, badRequest("%v, or %s or %s", p.err, SeekOldest, SeekEnd)
	}
	if since >= now.UnixMilli() {
		return 0, badRequest("to is %s, which is not in the past; for the first message use %s, and to skip all messages use %s", quoted(to), SeekOldest, SeekEnd)
	}
	return since, nil
}
