package declared

import "sqsgate/gateway/sns"

// ResetsScope reports whether s has a FilterPolicy without a scope, while the subscription's earlier attributes have the
// scope MessageBody. The declaration then restores the default scope, so that it has the same effect on every server.
func (s *Subscription) ResetsScope(earlier map[string]string) bool {
	_, hasScope := s.Attributes[sns.AttrFilterPolicyScope]
	if hasScope || earlier[sns.AttrFilterPolicyScope] != "MessageBody" {
		return false
	}

	settings, err := sns.SubscriptionSettingsOf(s.Attributes)
	validOnlyForBody := err != nil
	return settings.Filter != nil || validOnlyForBody
}
