package config

import "testing"

func TestPoliciesKeepNumbersThatAreText(t *testing.T) {
	const file = `
queues:
  - name: 007
    tags: {010: 1.10}
    attributes:
      Policy: &policy
        Statement:
          - Sid: &count 05
            Principal: {AWS: 123456789012}
            Condition:
              StringEquals: {a: [000000000000, 012345678901, 012345670123, 123456789012, 1.10, 12e3, 0x1f]}
              ForAnyValue:NumericLessThan: {b: [1_000, 1.50, 7]}
              DateLessThan: {c: 1_900_000_000}
      RedrivePolicy: {maxReceiveCount: *count}
topics:
  - name: events
    attributes: {Policy: *policy}
    subscriptions: [{queue: 007, attributes: {FilterPolicy: {Statement: [1.50]}}}]
`
	const policy = `{"Statement":[{"Condition":{"DateLessThan":{"c":1900000000},"ForAnyValue:NumericLessThan":{"b":[1000,1.5,7]},` +
		`"StringEquals":{"a":["000000000000","012345678901","012345670123",123456789012,"1.10","12e3","0x1f"]}},"Principal":{"AWS":"123456789012"},"Sid":"05"}]}`

	c, _, err := parse(t, []string{"--config", "{file}"}, nil, file)
	if err != nil {
		t.Fatal(err)
	}

	queue, topic := c.Queues[0], c.SNSTopics[0]
	for _, value := range []struct{ got, want string }{
		{queue.Name, "007"},
		{queue.Tags["010"], "1.10"},
		{queue.Attributes["Policy"], policy},
		{queue.Attributes["RedrivePolicy"], `{"maxReceiveCount":5}`},
		{topic.Attributes["Policy"], policy},
		{topic.Subscriptions[0].Attributes["FilterPolicy"], `{"Statement":[1.5]}`},
	} {
		if value.got != value.want {
			t.Errorf("got %s, want %s", value.got, value.want)
		}
	}
}
