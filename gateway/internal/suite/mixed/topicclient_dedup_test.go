package mixed_test

import (
	"fmt"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

var libraryProfiles = []topicd.Profile{topicd.ProfileNewest, topicd.Profile251, topicd.ProfileCloud}

func (l library) writeWithID(group, id, body string) {
	l.T.Helper()
	testcheck.Must(l.T, l.writer.Write(l.T.Context(), topicclient.Message{GroupID: group, DeduplicationID: id, Body: []byte(body)}))
}

func TestLibraryFollowsTheDeduplicationScope(t *testing.T) {
	t.Parallel()
	for _, profile := range libraryProfiles {
		for scope, want := range map[string]map[string][]string{
			"queue":        {"a": {"first"}},
			"messageGroup": {"a": {"first"}, "b": {"other group"}},
		} {
			runLibrary(t, teststack.Options{Profile: profile}, topicclient.Zstd, object{"DeduplicationScope": scope}, func(_ *testing.T, l library) {
				l.writeWithID("a", "1", "first")
				l.writeWithID("b", "1", "other group")
				l.writeWithID("a", "1", "repetition")
				l.wantByGroup(want)
			})
		}
	}
}

func TestLibraryDeduplicationHoldsAcrossSplitsForFiveMinutes(t *testing.T) {
	t.Parallel()
	for _, profile := range libraryProfiles {
		for _, receivedFirst := range []bool{false, true} {
			runLibrary(t, teststack.Options{Profile: profile}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
				want := map[string][]string{"a": {"paid"}}
				l.writeWithID("a", "1", "paid")
				if receivedFirst {
					l.wantByGroup(want)
					want["a"] = nil
				}

				for partition := range int64(3) {
					testcheck.Must(t, l.Control.Split(libraryTopic, partition))
					testcheck.Elapse(time.Minute)
					l.writeWithID("a", "1", "repetition")
					l.writeWithID("a", fmt.Sprint("split-", partition), "packed")
					want["a"] = append(want["a"], "packed")
				}
				testcheck.Elapse(2 * time.Minute)
				l.writeWithID("a", "1", "five minutes later")
				want["a"] = append(want["a"], "five minutes later")
				l.wantByGroup(want)
			})
		}
	}
}

func TestPurgeClearsTheLibrarysDeduplicationIDs(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{Profile: topicd.ProfileNewest}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.writeWithID("a", "1", "purged")
		l.Receive(l.url, nil)
		testcheck.Must(t, l.Control.Split(libraryTopic, 0))
		testcheck.Elapse(10 * time.Second)
		l.Call("PurgeQueue", object{"QueueUrl": l.url})
		testcheck.Elapse(time.Second)

		l.writeWithID("a", "1", "after the purge")
		l.writeWithID("a", "1", "repetition")
		l.wantByGroup(map[string][]string{"a": {"after the purge"}})
	})
}

// YDB accepts only about 500 of its own deduplication IDs per second and partition.
func TestDeduplicationIDsDoNotLimitTheLibrarysRate(t *testing.T) {
	t.Parallel()
	opts := teststack.WithQuotas(0)
	opts.Profile = topicd.ProfileNewest
	runLibrary(t, opts, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		events := make([]topicclient.Message, 4000)
		for i := range events {
			events[i] = topicclient.Message{GroupID: "a", DeduplicationID: fmt.Sprint(i)}
		}
		testcheck.Must(t, l.writer.Write(l.within(time.Second), events...))
	})
}
