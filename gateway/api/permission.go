package api

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"sqsgate/gateway/auth/policy"
)

// Limits of a queue's Policy.
const (
	maxPolicyStatements = 20
	maxPolicyPrincipals = 50 // of one statement
	maxPolicyConditions = 10 // of one statement
	maxPolicyActions    = 7  // of one statement
	maxLabelLength      = 80
)

// checkAccessPolicy performs the checks of a Policy that apply even if policies are not enforced.
func checkAccessPolicy(text string) error {
	err := checkSyntaxAndLimits(text)
	if err != nil && hasPolicyStructure(text) {
		return nil
	}
	return err
}

func checkSyntaxAndLimits(text string) error {
	p, err := policy.Compile("sqs", text)
	_, onlyAmbiguous := errors.AsType[policy.AmbiguityError](err)
	switch n := len(p.Statements); {
	case errors.Is(err, policy.ErrDocument):
		return Errorf(InvalidAttributeValue, "Invalid value for the parameter %s.", AttrPolicy)
	case n > maxPolicyStatements:
		return Errorf(OverLimit, "%d statements were found in the submitted policy, max allowed is %d", n, maxPolicyStatements)
	case err != nil && !onlyAmbiguous:
		return Errorf(InvalidAttributeValue, "Invalid value for the parameter %s. Reason: %s.", AttrPolicy, err)
	}
	const over = "%d %s were found in a statement from the submitted policy, max allowed is %d"
	for i := range p.Statements {
		switch s := &p.Statements[i]; {
		case s.Principals > maxPolicyPrincipals:
			return Errorf(OverLimit, over, s.Principals, "principals", maxPolicyPrincipals)
		case s.Actions > maxPolicyActions:
			return Errorf(OverLimit, over, s.Actions, "actions", maxPolicyActions)
		case s.Conditions > maxPolicyConditions:
			return Errorf(OverLimit, over, s.Conditions, "conditions", maxPolicyConditions)
		}
	}
	return nil
}

// CheckConditionKeys checks a list of constant condition keys, each of the form KEY=VALUE.
func CheckConditionKeys(items []string) error {
	_, err := policy.ParseConstants(items)
	return err
}

// CheckPermission checks the parameters of an AddPermission.
func CheckPermission(r *AddPermissionRequest) error {
	switch {
	case r.Label == "":
		return Missing("Label")
	case len(r.Accounts) == 0:
		return Missing("AWSAccountIds")
	case len(r.Actions) == 0:
		return Missing("Actions")
	case len(r.Label) > maxLabelLength || !IsIdentifier(r.Label):
		return InvalidValue("Label", r.Label, "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length.")
	case len(r.Actions) > maxPolicyActions:
		return Errorf(OverLimit, "%d Actions were found, maximum allowed is %d.", len(r.Actions), maxPolicyActions)
	case len(r.Accounts) > maxPolicyPrincipals:
		return Errorf(OverLimit, "%d Principals were found, maximum allowed is %d.", len(r.Accounts), maxPolicyPrincipals)
	}
	for _, action := range r.Actions {
		if action != "*" && !slices.Contains(permitted(), action) {
			return Errorf(InvalidParameterValue, "Value SQS:%s for parameter ActionName is invalid. Reason: Please refer to the appropriate WSDL for a list of valid actions.", clip(action))
		}
	}
	for _, account := range r.Accounts {
		if _, err := strconv.ParseUint(account, 10, 64); err != nil || len(account) != 12 {
			return Errorf(InvalidParameterValue, "Value [%s] for parameter PrincipalId is invalid. Reason: Unable to verify.", clip(account))
		}
	}
	return nil
}

// permitted returns the actions that AddPermission can grant.
func permitted() []string {
	return []string{
		"ChangeMessageVisibility", "DeleteMessage", "GetQueueAttributes", "GetQueueUrl",
		"ListDeadLetterSourceQueues", "PurgeQueue", "ReceiveMessage", "SendMessage",
	}
}

// AddStatement returns the queue's policy with the statement for r appended. An empty string
// means no policy.
func AddStatement(text, queueARN string, r *AddPermissionRequest) (string, error) {
	d := policy.Document{Version: policy.Version2008, ID: queueARN + "/SQSDefaultPolicy"}
	if text != "" {
		var err error
		if d, err = policy.Decode(text); err != nil {
			return "", fmt.Errorf("reading the stored policy: %w", err)
		}
	}
	if d.Index(r.Label) >= 0 {
		return "", InvalidValue("Label", r.Label, "Already exists.")
	}
	if n := len(d.Statements) + 1; n > maxPolicyStatements {
		return "", Errorf(OverLimit, "%d Statements were found, maximum allowed is %d.", n, maxPolicyStatements)
	}
	d.Grant(r.Label, r.Accounts, "SQS", r.Actions, queueARN)
	text = d.String()
	if len(text) > MaxPolicyBytes {
		return "", Errorf(OverLimit, "The policy would have %d bytes, maximum allowed is %d.", len(text), MaxPolicyBytes)
	}
	return text, nil
}

// RemoveStatement returns the policy without the statement that has this label, or "" if
// no statement remains.
func RemoveStatement(text, label string) (string, error) {
	if text == "" {
		return "", InvalidValue("Label", label, "can't find label.")
	}
	d, err := policy.Decode(text)
	if err != nil {
		return "", fmt.Errorf("reading the stored policy: %w", err)
	}
	at := d.Index(label)
	if at < 0 {
		return "", InvalidValue("Label", label, "can't find label on existing policy.")
	}
	d.Statements = slices.Delete(d.Statements, at, at+1)
	if len(d.Statements) == 0 {
		return "", nil
	}
	return d.String(), nil
}
