package mixed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
)

func (l library) openReader() *topicclient.Reader {
	l.T.Helper()
	r, err := topicclient.OpenReader(l.T.Context(), topicclient.ReaderOptions{Driver: l.db, Topic: libraryQueue, Consumer: "analytics", AddConsumer: true})
	testcheck.Must(l.T, err)
	return r
}

// wantRead reads for a minute, or breaks the loop at the given body. It compares the bodies, with their deduplication IDs.
func (l library) wantRead(r *topicclient.Reader, breakAt string, want ...string) {
	l.T.Helper()
	var got []string
	for m, err := range r.Messages(l.within(time.Minute)) {
		switch {
		case errors.Is(err, codec.ErrCorrupted):
			got = append(got, "corrupt")
		case err == nil:
			got = append(got, string(m.Body)+m.DeduplicationID)
		case !errors.Is(err, context.DeadlineExceeded):
			l.T.Fatal(err)
		}
		if err == nil && string(m.Body) == breakAt {
			break
		}
	}
	if !slices.Equal(got, want) {
		l.T.Errorf("read %q, want %q", got, want)
	}
}

func TestLibraryReaderCommitsWhatItsLoopHasHandled(t *testing.T) {
	t.Parallel()
	for _, profile := range libraryProfiles {
		runLibrary(t, teststack.Options{Profile: profile}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
			l.writeWithID("a", "#1", "paid")
			l.writeWithID("a", "#1", "repeated")
			testserver.Write(t, l.Conn, libraryTopic, 0, "other", codec.Record{Codec: codec.Zstd, Data: []byte("no zstd")})
			testcheck.Must(t, l.writer.Write(t.Context(), event("a", "packed")))
			testcheck.Must(t, l.Control.Split(libraryTopic, 0))
			testcheck.Must(t, l.writer.Write(t.Context(), event("a", "shipped")))

			r := l.openReader()
			l.wantRead(r, "repeated", "paid#1", "repeated#1")
			l.wantRead(r, "packed", "repeated#1", "corrupt", "packed")
			closeSDK(t, r)

			r = l.openReader()
			l.wantRead(r, "", "packed", "shipped")
			closeSDK(t, r)

			r = l.openReader()
			l.wantRead(r, "")
			closeSDK(t, r)
		})
	}
}

func TestLibraryReaderContinuesAfterABrokenSession(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		for i := range 3 {
			testcheck.Must(t, l.writer.Write(t.Context(), event("a", fmt.Sprint(i))))
		}
		r := l.openReader()
		defer closeSDK(t, r)

		var got []string
		for m, err := range r.Messages(l.within(time.Minute)) {
			testcheck.Must(t, err)
			got = append(got, string(m.Body))
			if len(got) == 1 {
				l.Control.KillSessions(libraryTopic)
				testcheck.Elapse(time.Second)
			}
			if string(m.Body) == "2" {
				break
			}
		}
		if want := []string{"0", "0", "1", "2"}; !slices.Equal(got, want) {
			t.Errorf("read %q, want %q", got, want)
		}
	})
}

func TestOpenReaderNamesWhatIsMissing(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		for cause, opts := range map[string]topicclient.ReaderOptions{
			"Driver is required":      {Topic: libraryQueue, Consumer: "analytics"},
			"Topic is required":       {Driver: l.db, Consumer: "analytics"},
			"Consumer is required":    {Driver: l.db, Topic: libraryQueue},
			"must not be negative":    {Driver: l.db, Topic: libraryQueue, Consumer: "analytics", KeepUnread: -1},
			`no consumer "analytics"`: {Driver: l.db, Topic: libraryQueue, Consumer: "analytics"},
			"opening /local/missing":  {Driver: l.db, Topic: "missing", Consumer: "analytics", AddConsumer: true},
		} {
			ctx := l.within(time.Second)
			if _, err := topicclient.OpenReader(ctx, opts); err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("got %v, want a prompt error with %q", err, cause)
			}
		}
	})
}
