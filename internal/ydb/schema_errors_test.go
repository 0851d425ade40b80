package ydb

import (
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
)

func TestSchemaErrorTexts(t *testing.T) {
	const (
		bad, failed, overloaded = Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_PRECONDITION_FAILED, Ydb.StatusIds_OVERLOADED
		newer                   = "Failed to execute operation: "
	)
	predicates := map[string]func(error) bool{
		"limit": OverLimit, "quota": OverSchemaQuota, "consumers": OverConsumerLimit, "conflict": Conflict, "settings": SettingsRejected,
	}
	for _, c := range []struct {
		code       Ydb.StatusIds_StatusCode
		text, want string
	}{
		{failed, "paths count limit exceeded", "limit"},
		{failed, newer + "StatusResourceExhausted", "limit"},
		{bad, newer + "StatusResourceExhausted", "limit"},
		{failed, "Check failed: path: '/local/rate-limit', error: path is not a topic", ""},
		{overloaded, "Request exceeded a limit on the number of schema operations, try again later.", "quota"},
		{overloaded, newer + "StatusQuotaExceeded", "quota"},
		{bad, newer + "StatusQuotaExceeded", "quota"},
		{bad, newer + "StatusMultipleModifications", ""},
		{failed, "fail user constraint in ApplyIf section: path version mistmach", "conflict"},
		{failed, newer + "StatusPreconditionFailed", "conflict"},
		{bad, newer + "StatusPreconditionFailed", "conflict"},
		{bad, "Count of consumers with service type 'data-streams' is limited for 5 for stream\n", "consumers"},
		{bad, "read rules count cannot be more than 3000, provided 3001", "consumers"},
		{bad, "important flag is forbidden for consumer c", "settings"},
	} {
		err := Check(c.code, []*Ydb_Issue.IssueMessage{{Message: c.text}})
		for name, is := range predicates {
			if is(err) != (name == c.want) {
				t.Errorf("%v: %s is %v", err, name, is(err))
			}
		}
	}
}
