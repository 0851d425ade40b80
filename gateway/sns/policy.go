package sns

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"sqsgate/gateway/auth/policy"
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
	d, err := t.document(r.Label)
	switch err = cmp.Or(r.check(), err); {
	case err != nil:
		return "", err
	case d.Index(r.Label) >= 0:
		return "", Invalid("Statement already exists")
	case len(d.Statements) >= maxPolicyStatements:
		return "", Invalid("Policy: a policy can have at most %d statements.", maxPolicyStatements)
	}
	d.Grant(r.Label, r.Accounts, "SNS", r.Actions, t.ARN)
	return checkDocument(AttrPolicy, d.String(), maxPolicyBytes)
}

// RemovePermission returns the topic's Policy without the statement that has the label, if there is one.
func (t *Topic) RemovePermission(label string) (string, error) {
	d, err := t.document(label)
	at := d.Index(label)
	if err != nil || at < 0 {
		return t.Attributes[AttrPolicy], err
	}
	d.Statements = slices.Delete(d.Statements, at, at+1)
	return d.String(), nil
}

// document returns the topic's Policy, in order to add or remove the statement with a label.
func (t *Topic) document(label string) (policy.Document, error) {
	d, err := policy.Decode(cmp.Or(t.Attributes[AttrPolicy], t.defaultPolicy()))
	switch {
	case label == "":
		return d, Invalid("Label Reason: no value for required parameter")
	case err != nil:
		return d, Invalid("Policy: failed to parse JSON.")
	}
	return d, nil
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
