package protocol

import (
	"sqsgate/gateway/api"
	"sqsgate/gateway/query"
	"sqsgate/gateway/sns"
)

// Resource returns the decoder of an action whose only parameter is the named ARN.
func Resource(parameter string) func(*query.Form, *sns.ResourceRequest) error {
	return func(f *query.Form, r *sns.ResourceRequest) error {
		r.ARN = f.Get(parameter)
		return nil
	}
}

// SetAttribute returns the decoder of an action that sets an attribute of the resource in the named parameter.
func SetAttribute(parameter string) func(*query.Form, *sns.SetAttributeRequest) error {
	return func(f *query.Form, r *sns.SetAttributeRequest) error {
		*r = sns.SetAttributeRequest{ARN: f.Get(parameter), Name: f.Get("AttributeName"), Value: f.Get("AttributeValue")}
		return nil
	}
}

// CreateTopic decodes the request of that action.
func CreateTopic(f *query.Form, r *sns.CreateTopicRequest) (err error) {
	r.Name = f.Get("Name")
	r.DataProtectionPolicy = f.Get("DataProtectionPolicy")
	if r.Attributes, err = f.Map("Attributes"); err != nil {
		return err
	}
	r.Tags, err = tags(f)
	return err
}

// List decodes the request of ListTopics, ListSubscriptions or ListSubscriptionsByTopic.
func List(f *query.Form, r *sns.ListRequest) error {
	*r = sns.ListRequest{TopicARN: f.Get("TopicArn"), NextToken: f.Get("NextToken")}
	return nil
}

// TagResource decodes the request of that action.
func TagResource(f *query.Form, r *sns.TagRequest) (err error) {
	r.ARN = f.Get("ResourceArn")
	r.Tags, err = tags(f)
	return err
}

func tags(f *query.Form) (map[string]string, error) {
	pairs, err := f.Pairs("Tags")
	if err != nil {
		return nil, err
	}
	all := make(map[string]string, len(pairs))
	for _, p := range pairs {
		all[p.Name] = p.Value
	}
	if len(all) < len(pairs) {
		return nil, sns.Invalid("Duplicated keys are not allowed.")
	}
	return all, nil
}

// UntagResource decodes the request of that action.
func UntagResource(f *query.Form, r *sns.UntagRequest) (err error) {
	r.ARN = f.Get("ResourceArn")
	r.Keys, err = f.Strings("TagKeys")
	return err
}

// Permission decodes the request of AddPermission or RemovePermission.
func Permission(f *query.Form, r *sns.PermissionRequest) (err error) {
	r.TopicARN = f.Get("TopicArn")
	r.Label = f.Get("Label")
	if r.Accounts, err = f.Strings("AWSAccountId"); err != nil {
		return err
	}
	r.Actions, err = f.Strings("ActionName")
	return err
}

// Subscribe decodes the request of that action.
func Subscribe(f *query.Form, r *sns.SubscribeRequest) (err error) {
	r.TopicARN = f.Get("TopicArn")
	r.Protocol = f.Get("Protocol")
	r.Endpoint = f.Get("Endpoint")
	r.Attributes, err = f.Map("Attributes")
	return err
}

// Publish decodes the request of that action.
func Publish(f *query.Form, r *sns.PublishRequest) error {
	var e entry
	if err := f.Each(e.add); err != nil {
		return err
	}
	*r = sns.PublishRequest{TopicARN: f.Get("TopicArn"), TargetARN: f.Get("TargetArn"), PhoneNumber: f.Get("PhoneNumber"), Entry: e.result()}
	r.ID = ""
	return nil
}

// PublishBatch decodes the request of that action.
func PublishBatch(f *query.Form, r *sns.PublishBatchRequest) error {
	var list query.List[entry]
	err := f.Each(func(key string, value []byte) error {
		n, rest, ok := query.Member(key, value, "PublishBatchRequestEntries")
		if !ok {
			return nil
		}
		e, err := list.At(n)
		if err != nil {
			return err
		}
		return e.add(rest, value)
	})
	if err != nil {
		return err
	}
	entries := list.Sorted()
	r.TopicARN = f.Get("TopicArn")
	r.Entries = make([]sns.Entry, len(entries))
	for i := range entries {
		r.Entries[i] = entries[i].result()
	}
	return nil
}

type entry struct {
	sns.Entry
	attributes query.List[api.Attribute]
}

func (e *entry) add(key string, value []byte) error {
	switch key {
	case "Id":
		e.ID = string(value)
	case "Message":
		e.Message = value
	case "MessageStructure":
		e.Structure = string(value)
	case "Subject":
		e.Subject = api.Text{Value: string(value), Set: true}
	case "MessageGroupId":
		e.GroupID = api.Text{Value: string(value), Set: true}
	case "MessageDeduplicationId":
		e.DeduplicationID = api.Text{Value: string(value), Set: true}
	default:
		if n, part, ok := query.Member(key, value, "MessageAttributes"); ok {
			return query.AddAttribute(&e.attributes, n, part, value)
		}
	}
	return nil
}

func (e *entry) result() sns.Entry {
	e.Attributes = e.attributes.Sorted()
	return e.Entry
}
