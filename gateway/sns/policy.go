package sns

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// maxPolicyStatements is AWS's limit for a topic's Policy.
const maxPolicyStatements = 100

// defaultPolicy returns the Policy that AWS gives a new topic. Terraform fails to read a topic without one.
func (t *Topic) defaultPolicy() string {
	return `{"Version":"2008-10-17","Id":"__default_policy_ID","Statement":[{"Sid":"__default_statement_ID","Effect":"Allow","Principal":{"AWS":"*"},` +
		`"Action":["SNS:GetTopicAttributes","SNS:SetTopicAttributes","SNS:AddPermission","SNS:RemovePermission","SNS:DeleteTopic","SNS:Subscribe",` +
		`"SNS:ListSubscriptionsByTopic","SNS:Publish"],"Resource":` + strconv.Quote(t.ARN) +
		`,"Condition":{"StringEquals":{"AWS:SourceOwner":` + strconv.Quote(t.Owner) + `}}}]}`
}

// AddPermission returns the topic's Policy with a statement for r appended.
func (t *Topic) AddPermission(r *PermissionRequest) (string, error) {
	if err := r.check(); err != nil {
		return "", err
	}
	added, _ := json.Marshal(struct { // strings always encode
		Sid, Effect string
		Principal   map[string]any
		Action      any
		Resource    string
	}{r.Label, "Allow", map[string]any{"AWS": oneOrMany("arn:aws:iam::", r.Accounts, ":root")}, oneOrMany("SNS:", r.Actions, ""), t.ARN})
	return t.editStatements(r.Label, func(list []json.RawMessage, at int) ([]json.RawMessage, error) {
		switch {
		case at >= 0:
			return nil, Invalid("Statement already exists")
		case len(list) >= maxPolicyStatements:
			return nil, Invalid("Policy: a policy can have at most %d statements.", maxPolicyStatements)
		}
		return append(list, added), nil
	})
}

// RemovePermission returns the topic's Policy without the statement that has the label, if there is one.
func (t *Topic) RemovePermission(label string) (string, error) {
	return t.editStatements(label, func(list []json.RawMessage, at int) ([]json.RawMessage, error) {
		if at >= 0 {
			list = slices.Delete(list, at, at+1)
		}
		return list, nil
	})
}

// editStatements returns the Policy with the statements that edit returns. at is the index of the
// statement with the label, or -1.
func (t *Topic) editStatements(label string, edit func(list []json.RawMessage, at int) ([]json.RawMessage, error)) (string, error) {
	if label == "" {
		return "", Invalid("Label Reason: no value for required parameter")
	}
	text := t.Attributes[AttrPolicy]
	if text == "" {
		text = t.defaultPolicy()
	}
	var policy map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &policy) != nil || policy == nil {
		return "", Invalid("Policy: failed to parse JSON.")
	}
	list := []json.RawMessage{}
	if raw := policy["Statement"]; bytes.HasPrefix(raw, []byte("{")) {
		list = append(list, raw)
	} else if raw != nil && json.Unmarshal(raw, &list) != nil {
		return "", Invalid("Policy: the Statement of the topic's policy is neither an object nor an array.")
	}
	before := len(list)
	list, err := edit(list, slices.IndexFunc(list, func(raw json.RawMessage) bool {
		var s struct{ Sid string }
		return json.Unmarshal(raw, &s) == nil && s.Sid == label
	}))
	if err != nil || len(list) == before {
		return t.Attributes[AttrPolicy], err
	}
	policy["Statement"], _ = json.Marshal(list) // the values are valid JSON
	edited, _ := json.Marshal(policy)
	return checkDocument(AttrPolicy, string(edited), maxPolicyBytes)
}

func (r *PermissionRequest) check() error {
	switch {
	case len(r.Accounts) == 0:
		return Invalid("AWSAccountId Reason: no value for required parameter")
	case len(r.Actions) == 0:
		return Invalid("ActionName Reason: no value for required parameter")
	}
	for _, account := range r.Accounts {
		if len(account) != 12 || strings.Trim(account, "0123456789") != "" {
			return Invalid("AWSAccountId Reason: %.256s is not an account ID of 12 digits", account)
		}
	}
	grantable := []string{
		"AddPermission", "DeleteTopic", "GetDataProtectionPolicy", "GetTopicAttributes", "ListSubscriptionsByTopic", "ListTagsForResource",
		"Publish", "PutDataProtectionPolicy", "Receive", "RemovePermission", "SetTopicAttributes", "Subscribe",
	}
	for _, action := range r.Actions {
		if !slices.ContainsFunc(grantable, func(known string) bool { return strings.EqualFold(known, action) }) {
			return Invalid("Policy statement action out of service scope!")
		}
	}
	return nil
}

// oneOrMany adds a prefix and a suffix to each value. As in AWS's policies, a single value is not a list.
func oneOrMany(prefix string, values []string, suffix string) any {
	list := make([]string, len(values))
	for i, value := range values {
		list[i] = prefix + value + suffix
	}
	if len(list) == 1 {
		return list[0]
	}
	return list
}
