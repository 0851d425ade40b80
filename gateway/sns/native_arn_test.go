package sns

import "testing"

func TestRedrivePolicyStoresTheCloudSpelling(t *testing.T) {
	t.Parallel()
	const want = `{"deadLetterTargetArn":"yrn:yc:ymq:r::dead"}`
	for _, policy := range []string{want, `{"deadLetterTargetArn": "yrn:ya:sqs:r::dead"}`, `{"deadLetterTargetArn":"yrn\u003aya:sqs:r::dead"}`} {
		stored, err := CheckSubscriptionAttributes(map[string]string{AttrRedrivePolicy: policy}, nil)
		if err != nil || stored[AttrRedrivePolicy] != want {
			t.Errorf("%s is stored as %s, %v", policy, stored[AttrRedrivePolicy], err)
		}
	}
}
