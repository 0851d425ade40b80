package config

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// withoutReplacedScope returns the saved attributes without their FilterPolicyScope, if the own ones replace the FilterPolicy
// and name no scope. That policy then has the default scope, as it would without the saved file.
func withoutReplacedScope(own, saved *yaml.Node) *yaml.Node {
	ownAttributes, _ := textMap(own, subscriptionAttributeText)     // Decoding the merged list reports the error.
	savedAttributes, _ := textMap(saved, subscriptionAttributeText) // checkDefinition has validated the list.
	s := declared.Subscription{Attributes: ownAttributes}
	if !s.ResetsScope(savedAttributes) || sameFilterPolicy(ownAttributes, savedAttributes) {
		return saved
	}

	kept := *saved
	kept.Content = nil
	for entry := range slices.Chunk(mergedContent(saved, verbatim), 2) {
		if entry[0].Value != sns.AttrFilterPolicyScope {
			kept.Content = append(kept.Content, entry...)
		}
	}
	return &kept
}

// sameFilterPolicy compares the filter policies in two sets of attributes by content, as a repeated Subscribe does.
func sameFilterPolicy(own, saved map[string]string) bool {
	policy := map[string]string{sns.AttrFilterPolicy: own[sns.AttrFilterPolicy]}
	return sns.CheckRepeatedSubscription(policy, policy, saved) == nil
}
