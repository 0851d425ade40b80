package topictest

import (
	"path"
	"testing"
	"testing/synctest"

	"sqsgate/topicd"
)

// Each of YDB's scenarios runs in virtual time under every profile whose version it holds for.
func TestRetold(t *testing.T) {
	const newest = 999
	versions := map[topicd.Profile]version{
		topicd.Profile244: 244, topicd.Profile251: 251, topicd.Profile253: 253, topicd.ProfileNewest: 261, topicd.ProfileMain: newest,
		topicd.ProfileCloud: 253, topicd.ProfileServerless: 253, topicd.ProfileStrict: 253,
	}
	for _, profile := range topicd.Profiles() {
		if versions[profile] == 0 {
			t.Fatalf("the profile %s has no version", profile)
		}
		for _, c := range retoldCases() {
			if versions[profile] < c.since {
				continue
			}
			t.Run(path.Join(string(profile), c.source), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					target := startInMemory(t, topicd.Options{Profile: profile, BlobBytes: 1 << 20})
					target.version = versions[profile]
					behaviour{run: c.run}.check(t, target, waitLimit)
				})
			})
		}
	}
}
