package main

import (
	"errors"
	"testing"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/internal/testing/testcheck"
)

func TestQueueURLMovesNothing(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	from.create("jobs", nil)
	from.create("payments", nil)
	from.sendBody("payments", "p1")

	for _, path := range []string{
		"/000000000000/jobs", "/000000000000/mistyped", "/jobs", "/jobs/?a=b", "/queue/jobs", "/queue/us-east-1/000000000000/jobs",
		"/context/000000000000/jobs", "/b1g8ad42m6he1ooql78r/dj6000000000qq9v07ol/jobs", "/v1/5//Root/4/jobs/1/c",
	} {
		if _, _, err := moveMessages(t.Context(), &server{url: from.url + path}, to); !errors.Is(err, errQueueAsSource) {
			t.Errorf("%s: %v", path, err)
		}
	}
	from.wantBodies("payments", "p1")

	_, _, err := runImport(t, migrate.Flags{Source: from.url + "/000000000000/jobs"})
	testcheck.Must(t, err)
}

func TestEndpointWithAPathMoves(t *testing.T) {
	to := newServer(t, "")
	for _, path := range []string{"/", "/111122223333", "/Root/jobs", "/ru-central1/b1g8ad42m6he1ooql78r/etn0a1b2c3d4e5f6g7h8"} {
		from := newStub(t, &stubQueue{path: "/111122223333/jobs", messages: []object{stubMessage("m1", nil)}})
		_, _, err := moveMessages(t.Context(), &server{url: from.url + path}, to)
		testcheck.Must(t, err)
		to.wantBodies("jobs", "m1")
	}
}
