package sns

import "slices"

const (
	// Service is the service name in signatures and ARNs.
	Service = "sns"
	// Version is the Version parameter of SNS requests.
	Version = "2010-03-31"
	// ActionPrefix precedes the name of an SNS action in access keys, metrics and logs, because SQS
	// has some of the same names.
	ActionPrefix = Service + ":"
)

// Actions returns the actions that an access key can be restricted to. sns:Publish includes
// PublishBatch.
func Actions() []string {
	return []string{
		"sns:AddPermission", "sns:CreateTopic", "sns:DeleteTopic", "sns:GetSubscriptionAttributes", "sns:GetTopicAttributes",
		"sns:ListSubscriptions", "sns:ListSubscriptionsByTopic", "sns:ListTagsForResource", "sns:ListTopics", "sns:Publish",
		"sns:RemovePermission", "sns:SetSubscriptionAttributes", "sns:SetTopicAttributes", "sns:Subscribe", "sns:TagResource",
		"sns:Unsubscribe", "sns:UntagResource",
	}
}

// UnknownAction returns the error for an action that is not served. It gives the reason if AWS has
// the action.
func UnknownAction(name string) error {
	reason := "This server delivers only to SQS queues."
	switch {
	case name == "GetDataProtectionPolicy", name == "PutDataProtectionPolicy":
		reason = "This server has no message data protection."
	case name == "ConfirmSubscription":
		reason = "Subscriptions of SQS queues need no confirmation."
	case !slices.Contains(mobileActions(), name):
		return Errorf(InvalidAction, "Could not find operation %.256s for version %s", name, Version)
	}
	return Errorf(InvalidAction, "The SNS action %s is not supported. %s", name, reason)
}

// mobileActions returns AWS's actions for SMS and push notifications.
func mobileActions() []string {
	return []string{
		"CheckIfPhoneNumberIsOptedOut", "CreatePlatformApplication", "CreatePlatformEndpoint", "CreateSMSSandboxPhoneNumber", "DeleteEndpoint",
		"DeletePlatformApplication", "DeleteSMSSandboxPhoneNumber", "GetEndpointAttributes", "GetPlatformApplicationAttributes", "GetSMSAttributes",
		"GetSMSSandboxAccountStatus", "ListEndpointsByPlatformApplication", "ListOriginationNumbers", "ListPhoneNumbersOptedOut",
		"ListPlatformApplications", "ListSMSSandboxPhoneNumbers", "OptInPhoneNumber", "SetEndpointAttributes", "SetPlatformApplicationAttributes",
		"SetSMSAttributes", "VerifySMSSandboxPhoneNumber",
	}
}
