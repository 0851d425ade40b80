package config

import (
	"fmt"

	"go.yaml.in/yaml/v3"

	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// inheritedScopes warns of each FilterPolicy of the configuration that replaces a different saved policy, but keeps its
// scope MessageBody. It takes the lists of topics before they are merged, because the scope looks declared afterwards.
func inheritedScopes(own, saved *yaml.Node) (all []Warning) {
	ownTopics, _ := decodeItems(own, topicsPath, decodeTopic)     // Decoding the merged list reports the error.
	savedTopics, _ := decodeItems(saved, topicsPath, decodeTopic) // checkDefinition has validated the list.

	type subscription struct{ topic, queue string }
	savedAttributes := make(map[subscription]map[string]string)
	for _, t := range savedTopics {
		for _, s := range t.Subscriptions {
			savedAttributes[subscription{t.Name, s.Queue}] = s.Attributes
		}
	}

	for _, t := range ownTopics {
		for _, s := range t.Subscriptions {
			earlier := savedAttributes[subscription{t.Name, s.Queue}]
			if !s.InheritsBodyScope(earlier) || sameFilterPolicy(s.Attributes, earlier) {
				continue
			}

			text := fmt.Sprintf("filters the subscription of queue %q to SNS topic %q on the message body, "+
				"and the different FilterPolicy of --config inherits that scope: in --config, %s", s.Queue, t.Name, declared.ScopeRemedy)
			all = append(all, Warning{Key: definitionsFlag, Text: text})
		}
	}
	return all
}

// sameFilterPolicy compares the filter policies in two sets of attributes by content, as a repeated Subscribe does.
func sameFilterPolicy(own, saved map[string]string) bool {
	policy := map[string]string{sns.AttrFilterPolicy: own[sns.AttrFilterPolicy]}
	return sns.CheckRepeatedSubscription(policy, policy, saved) == nil
}
