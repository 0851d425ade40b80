package mixed_test

import (
	"net/http"
	"testing"

	"sqsgate/gateway"
	"sqsgate/internal/testing/teststack"
)

func TestServerGivesTheDefaultOfDecodeBodies(t *testing.T) {
	t.Parallel()
	const attribute = "YdbDecodeBodies"
	record := teststack.GzipRecord(t, []byte("paid"))
	forms := map[string]form{"true": {body: "paid"}, "false": encodedForm("gzip", record.Data)}

	teststack.Run(t, teststack.Options{Gateway: func(o *gateway.Options) { o.DecodeBodies = true }}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("unset", nil)
		s.CreateQueue("created", object{attribute: "false"})
		s.CreateQueue("changed", nil)
		s.Call("SetQueueAttributes", teststack.SetAttributesParams("changed", object{attribute: "false"}))
		s.CreateQueue("declared", nil)
		s.Declare(teststack.DeclaredQueue("declared", teststack.Attributes{attribute: "false"}))

		for queue, want := range map[string]string{"unset": "true", "created": "false", "changed": "false", "declared": "false"} {
			s.WriteRecords("/local/"+queue, 0, "", record)
			wantForms(t, []object{receiveWithAttributes(s, queue)}, forms[want])

			reported := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{attribute}}), "Attributes")
			if shown := s.DescribeQueue(queue).Attributes; reported[attribute] != want || shown[attribute] != want {
				t.Errorf("%s: GetQueueAttributes reports %v, and the admin API %s, want %s", queue, reported[attribute], shown[attribute], want)
			}
			s.CreateQueue(queue, object{attribute: want})
		}

		s.WantError("CreateQueue", object{"QueueName": "unset", "Attributes": object{attribute: "false"}}, http.StatusBadRequest, attribute)
	})
}
