package pgsink

import (
	"testing"
	"time"

	"sqsgate/topicclient"
)

func TestSkipStatementQuotesItsValues(t *testing.T) {
	from := topicclient.Position{Topic: "/local/it's", TopicID: "'", Consumer: "' OR ''='", Partition: 2, Next: 7}
	to := topicclient.Position{Next: 8, WrittenAt: time.UnixMilli(1234).In(time.FixedZone("", 3600))}
	const assignments = `next = 8, written_at = '1970-01-01T00:00:01.234Z', updated_at = now()`
	const key = `topic = '/local/it''s' AND topic_id = '''' AND consumer = ''' OR ''''=''' AND partition = 2`
	want := "UPDATE sqsgate_positions SET " + assignments + " WHERE " + key + " AND next = 7;"
	if got := skipStatement(from, to); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
