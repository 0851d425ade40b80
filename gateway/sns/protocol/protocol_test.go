package protocol

import (
	"encoding/xml"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway/api"
	"sqsgate/gateway/query"
	"sqsgate/gateway/sns"
)

const batch = "TopicArn=t&PublishBatchRequestEntries.member.2.Id=b&PublishBatchRequestEntries.member.2.Message=x+%26&" +
	"PublishBatchRequestEntries.member.1.Id=a&PublishBatchRequestEntries.member.1.Subject=&" +
	"PublishBatchRequestEntries.member.1.MessageAttributes.entry.1.Name=n&" +
	"PublishBatchRequestEntries.member.1.MessageAttributes.entry.1.Value.DataType=Binary&" +
	"PublishBatchRequestEntries.member.1.MessageAttributes.entry.1.Value.BinaryValue=AAE%3D"

func TestBatchEntriesFollowTheirNumbers(t *testing.T) {
	t.Parallel()
	var form query.Form
	var got sns.PublishBatchRequest
	if err := errors.Join(form.Parse([]byte(batch)), PublishBatch(&form, &got)); err != nil {
		t.Fatal(err)
	}
	want := sns.PublishBatchRequest{TopicARN: "t", Entries: []sns.Entry{
		{ID: "a", Subject: api.Text{Set: true}, Attributes: []api.Attribute{{Name: "n", DataType: "Binary", Value: []byte{0, 1}, HasBinary: true}}},
		{ID: "b", Message: []byte("x &")},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Any request is either accepted or rejected with an error of the API, and whatever a response
// quotes from it is well-formed XML.
func FuzzRequest(f *testing.F) {
	for _, seed := range []string{
		batch, "Message=%7B%22default%22%3A%22a%22%7D&MessageStructure=json&MessageGroupId=g&MessageDeduplicationId=d",
		"Name=t.fifo&Attributes.entry.1.key=FifoTopic&Attributes.entry.1.value=true&Tags.member.1.Key=%3C&Tags.member.2.Key=%3C",
		"Attributes.entry.1.key=FilterPolicy&Attributes.entry.1.value=%7B%22a%22%3A%5B1%5D%7D&TagKeys.member.1=k",
		"Name=t&Attributes.entry.1.key=%00%FF%3C&TopicArn=arn:aws:sns:::%3C&NextToken=dDpx", "Message=m&MessageAttributes.entry.-1.Name=%3C",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var form query.Form
		if form.Parse(data) != nil {
			return
		}
		wellFormed := func(response []byte) {
			if err := xml.Unmarshal(response, new(struct{})); err != nil {
				t.Fatalf("%v: %q", err, response)
			}
		}
		accepted := func(err error) bool {
			if err == nil {
				return true
			}
			if !errors.As(err, new(*sns.Error)) && !errors.As(err, new(*api.Error)) {
				t.Fatalf("%v is not an error of the API", err)
			}
			wellFormed(Failure("Sender", "Code", err.Error(), "id"))
			return false
		}
		rules := api.SendRules{FIFO: len(data)%2 == 0, MaxBytes: sns.DefaultMessageBytes}
		if r := new(sns.PublishRequest); accepted(Publish(&form, r)) {
			_, err := sns.CheckPublish(&r.Entry, rules)
			accepted(err)
			_, err = sns.ParseTopicARN("TopicArn", r.TopicARN)
			accepted(err)
		}
		if r := new(sns.PublishBatchRequest); accepted(PublishBatch(&form, r)) && accepted(sns.CheckBatch(r.Entries, rules.MaxBytes)) {
			for i := range r.Entries {
				_, err := sns.CheckPublish(&r.Entries[i], rules)
				accepted(err)
				wellFormed(Success("PublishBatch", "id", &api.SendResult{ID: r.Entries[i].ID}, (*Response).Published))
			}
		}
		if r := new(sns.CreateTopicRequest); accepted(CreateTopic(&form, r)) {
			stored, err := sns.CheckNewTopic(r.Name, r.Attributes)
			accepted(err)
			accepted(sns.CheckTags(r.Tags, nil))
			wellFormed(Success("GetTopicAttributes", "id", &stored, (*Response).Attributes))
			wellFormed(Success("ListTagsForResource", "id", &r.Tags, (*Response).Tags))
		}
		if r := new(sns.SubscribeRequest); accepted(Subscribe(&form, r)) {
			_, err := sns.CheckSubscriptionAttributes(r.Attributes, nil)
			accepted(err)
		}
		accepted(UntagResource(&form, new(sns.UntagRequest)))
		_, err := sns.ParseToken(form.Get("NextToken"))
		accepted(err)
	})
}
