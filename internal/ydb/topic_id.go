package ydb

import (
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
)

// TopicID returns the identity of a topic from its scheme entry, or "" if the server does not
// report when it was created.
func TopicID(entry *Ydb_Scheme.Entry) string {
	created := entry.GetCreatedAt()
	if created.GetPlanStep() == 0 && created.GetTxId() == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%d", created.GetPlanStep(), created.GetTxId())
}

// SameTopic reports whether the two identities may be those of one topic.
func SameTopic(a, b string) bool { return a == "" || b == "" || a == b }
