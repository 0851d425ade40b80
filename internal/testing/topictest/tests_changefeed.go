package topictest

import (
	"crypto/rand"
	"path"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Table_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Table"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// changefeedTests returns the tests that need an existing changefeed.
func changefeedTests(feed string) []behaviour {
	tests := []behaviour{
		// schemeshard_path_describer.cpp, rpc_describe_table.cpp
		{"a table lists no children, and DescribeTable without a session names its changefeeds", func(s *subject) {
			var list Ydb_Scheme.ListDirectoryResult
			listed, err := Ydb_Scheme_V1.NewSchemeServiceClient(s.conn).ListDirectory(s.ctx, &Ydb_Scheme.ListDirectoryRequest{Path: path.Dir(feed)})
			s.must(listed, err, Ydb.StatusIds_SUCCESS, &list)
			if list.GetSelf().GetType() != Ydb_Scheme.Entry_TABLE || len(list.GetChildren()) > 0 {
				s.Errorf("the table is listed as %v", &list)
			}
			var table Ydb_Table.DescribeTableResult
			described, err := Ydb_Table_V1.NewTableServiceClient(s.conn).DescribeTable(s.ctx, &Ydb_Table.DescribeTableRequest{Path: path.Dir(feed)})
			s.must(described, err, Ydb.StatusIds_SUCCESS, &table)
			if !slices.ContainsFunc(table.GetChangefeeds(), func(c *Ydb_Table.ChangefeedDescription) bool { return c.GetName() == path.Base(feed) }) {
				s.Errorf("changefeeds are %v", table.GetChangefeeds())
			}
		}},
		// schema/alter_topic.cpp
		{"a changefeed is described as a topic and accepts consumers", func(s *subject) {
			s.path = feed
			if self := s.describe().GetSelf(); self.GetType() != Ydb_Scheme.Entry_TOPIC || self.GetName() != path.Base(feed) {
				s.Errorf("self is %v", self)
			}
			name := "topictest-" + rand.Text()
			res, err := s.topics.AlterTopic(s.ctx, &Ydb_Topic.AlterTopicRequest{Path: feed, AddConsumers: []*Ydb_Topic.Consumer{{Name: name}}})
			s.must(res, err, Ydb.StatusIds_SUCCESS, nil)
			res, err = s.topics.AlterTopic(s.ctx, &Ydb_Topic.AlterTopicRequest{Path: feed, DropConsumers: []string{name}})
			s.must(res, err, Ydb.StatusIds_SUCCESS, nil)
		}},
		// persqueue_utils.cpp, schema/drop_topic_operation.cpp
		{"a changefeed is SCHEME_ERROR to write and to drop", func(s *subject) {
			s.path = feed
			if w := s.open(func(i *writeInit) { i.ProducerId = "p" }); w.status != Ydb.StatusIds_SCHEME_ERROR {
				s.Errorf("a write session gets %v", w.status)
			}
			res, err := s.topics.DropTopic(s.ctx, &Ydb_Topic.DropTopicRequest{Path: feed})
			s.must(res, err, Ydb.StatusIds_SCHEME_ERROR, nil)
			s.describe()
		}},
	}
	if feed == "" {
		for i := range tests {
			tests[i].run = func(s *subject) { s.notTried("no changefeed was given") }
		}
	}
	return tests
}
