package topicd

// CommitAncestors changes what a session's commit on a child partition does while its ancestors are not committed
// to their ends. Instead of waiting for them, it commits them to their ends too, unless one of them has delivered
// messages in that session. Source: ydb/services/persqueue_v1/actors/read_session_actor.md, SkippedParents; it is
// not known which releases have this behaviour.
func (c *Control) CommitAncestors() { c.commitAncestors.Store(true) }

// skippedAncestors returns the ancestors that a commit on ps commits to their ends.
func (s *readSession) skippedAncestors(ps *partSession) []*partition {
	if c := s.srv.opts.Control; c == nil || !c.commitAncestors.Load() {
		return nil
	}
	cfg := ps.part.topic.config.Load()
	var skipped []*partition
	for ids := cfg.Partitions[ps.part.id].Parents; len(ids) > 0; ids = cfg.Partitions[ids[0]].Parents {
		ancestor := cfg.parts[ids[0]]
		if ancestor.ended(s.consumer) {
			continue
		}
		if held := ancestor.reader(s.consumer); held != nil && held.session == s && held.lastRead.Load() != 0 {
			return nil
		}
		skipped = append(skipped, ancestor)
	}
	return skipped
}
