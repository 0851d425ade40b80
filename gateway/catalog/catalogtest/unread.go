package catalogtest

import (
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/gateway/catalog"
)

// Unread returns an empty Catalog that has no server. It must not be run.
func Unread() *catalog.Catalog {
	c, err := catalog.New(catalog.Options{Topics: Ydb_Topic_V1.NewTopicServiceClient(nil), Scheme: Ydb_Scheme_V1.NewSchemeServiceClient(nil)})
	if err != nil {
		panic(err) // The options are constant.
	}
	return c
}
