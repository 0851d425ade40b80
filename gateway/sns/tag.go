package sns

import (
	"maps"

	"sqsgate/gateway/api"
)

// ErrTooManyTags is the SNS form of api.ErrTooManyTags.
var ErrTooManyTags = Errorf(TagLimitExceeded, "Could not complete request: tag quota of per resource exceeded")

// CheckTags validates the tags to be set, given the topic's current tags.
func CheckTags(set, current map[string]string) error {
	if len(merged(current, set)) > api.MaxTags {
		return ErrTooManyTags
	}
	if err := api.CheckTags(set, nil); err != nil {
		return Invalid("Tags Reason: %s", err)
	}
	return nil
}

// merged returns a new map with the entries of both maps. The entries of the second map take precedence.
func merged(current, set map[string]string) map[string]string {
	all := make(map[string]string, len(current)+len(set))
	maps.Copy(all, current)
	maps.Copy(all, set)
	return all
}
