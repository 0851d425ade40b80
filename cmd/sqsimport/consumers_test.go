package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// newServerBeside returns a server in whose database another application has the topic feed with a consumer.
func newServerBeside(t *testing.T, consumer string) *server {
	conn := testserver.Start(t, topicd.Options{}).Conn
	consumers := []*Ydb_Topic.Consumer{{Name: consumer, Important: true}}
	_, err := conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "/local/feed", Consumers: consumers})
	testcheck.Must(t, err)
	return newServerWith(t, gateway.Options{Conn: conn})
}

func TestDoubtfulConsumerOfTheLatestReleaseIsNotOpened(t *testing.T) {
	source, to := newServerBeside(t, "theirs"), newServer(t, "")
	source.create("feed@theirs", nil)
	source.sendBody("feed@theirs", "m1")

	for _, use := range []string{"looked_up", "unknown"} {
		from := source.filtered(func(_, request string) (int, string) {
			if !strings.Contains(request, api.AttrDefinition) {
				return 0, ""
			}
			return http.StatusOK, `{"Attributes":{"YdbDefinition":"{\"use\":\"` + use + `\",\"default_consumer\":\"sqsgate\",\"other_consumers\":{}}"}}`
		})
		const doubt = `cannot say whether ["feed@theirs"] are queues`

		_, notes := from.save()
		wantNotes(t, notes, doubt)
		_, _, err := moveMessages(t.Context(), from, to)
		wantError(t, err, doubt)
	}
	wantSame(t, "the number of definitions at the target", len(to.describeAll()), 0)
	source.wantBodies("feed@theirs", "m1")
}

func TestClaimedConsumerMoves(t *testing.T) {
	testsize.Slow(t)
	from, to := newServerBeside(t, "ours"), newServer(t, "")
	from.create("feed@ours", nil)
	from.sendBody("feed@ours", "m1")

	_, _, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	to.wantBodies("feed@ours", "m1")
}

func TestOtherApplicationsConsumersAreNamed(t *testing.T) {
	from, to := newServerBeside(t, "analytics"), newServerBeside(t, "early")
	from.create("feed", nil)
	from.create("feed@billing", nil)
	const atSource = `at the source has consumers of other applications ("analytics")`

	_, notes := from.save()
	wantNotes(t, notes, atSource)

	_, notes, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	wantNotes(t, notes, atSource, `at the target has consumers of other applications ("early")`)
}
