package main

import (
	"testing"

	"sqsgate/config"
	"sqsgate/topicd"
)

// The setting accepts the name of every server profile.
func TestProfileNames(t *testing.T) {
	for _, p := range topicd.Profiles() {
		c := config.Config{Topicd: config.Topicd{
			TopicListen: ":0", DataDir: "d", Topics: config.Topics{Profile: string(p)},
		}}
		if _, err := c.ResolvedTopicd(); err != nil {
			t.Error(err)
		}
	}
}
