// Releases up to 0.5 never renew their registrations, so a silence alone does not show that one of them is dead.

package cluster

import (
	"slices"

	"sqsgate/members"
)

// judgeReleased takes a silent gateway of an earlier release for dead only if it is out of service anyway. That is
// if it has been excluded, or if it does not probe this gateway, which cannot join without that. A response
// of its peer port to any gateway revokes the verdict. c.mu is held.
func (c *Cluster) judgeReleased(o observed, all []observed, roster *members.Roster) {
	s := c.silences[o.fingerprint]
	_, probed := o.Probes[c.opts.ID]
	owesProbe := c.self.Stage == members.Joining && o.Peer != "" && !probed
	if o.Stage != members.Leaving && (owesProbe || roster.Excluded(o.ID) != nil) {
		s.outOfService = true
	}
	if s.outOfService && s.length >= c.SilenceLimit() {
		s.dead = true
	}
	connects := func(other observed) bool {
		probes := other.Renewal > 0 && other.Peer != "" && other.Stage == members.Active
		return probes && !c.silences[other.fingerprint].dead && other.Probes[o.ID] == ""
	}
	if o.Peer != "" && slices.ContainsFunc(all, connects) {
		s = silence{}
	}
	c.silences[o.fingerprint] = s
}
