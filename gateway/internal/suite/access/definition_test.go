package access_test

import (
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestDefinitionNamesOnlyTheConsumersThatTheKeyMayList(t *testing.T) {
	t.Parallel()
	verifier, err := sigv4.New(sigv4.Options{Keys: []sigv4.Key{
		{AccessKeyID: "ADMIN", Secret: "hush"},
		{AccessKeyID: "TEAM", Secret: "hush", Queues: []string{"orders@b"}},
		{AccessKeyID: "MONITOR", Secret: "hush", Actions: []string{"GetQueueAttributes"}},
	}})
	testcheck.Must(t, err)
	s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.Auth = verifier }})

	s.StoreQueue("orders")
	s.StoreQueue("orders@billing")
	for _, name := range []string{"books", "found", "shop"} {
		addOrdersConsumer(s, name)
	}
	want := func(key, queue, part string) {
		t.Helper()
		s.WantAs(key, "GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{"YdbDefinition"}}, "200 "+part)
	}

	want("ADMIN", "orders@billing", `\"use\":\"used\",\"other_consumers\":{\"names\":[\"books\",\"found\",\"shop\"]}`)
	want("TEAM", "orders@billing", `{\"names\":[\"books\"],\"hidden\":2}`)
	want("MONITOR", "orders@billing", `{\"hidden\":3}`)
}
