package topicd

// CommitAncestors changes what a session's commit on a child partition does while its ancestors are not committed
// to their ends. Under any profile, it commits them to their ends too, unless one of them has delivered messages
// in that session. That goes further than ProfileMain, which commits only ancestors whose readers have reached their
// ends. Source: ydb/services/persqueue_v1/actors/read_session_actor.md, SkippedParents.
func (c *Control) CommitAncestors() { c.commitAncestors.Store(true) }

// forcedAncestors returns the ancestors that a commit on ps commits to their ends because of CommitAncestors.
func (s *readSession) forcedAncestors(ps *partSession) []*partition {
	if c := s.srv.opts.Control; c == nil || !c.commitAncestors.Load() {
		return nil
	}
	var forced []*partition
	for _, ancestor := range ps.part.ancestors() {
		if ancestor.ended(s.consumer) {
			continue
		}
		if held := ancestor.reader(s.consumer); held != nil && held.session == s && held.lastRead.Load() != 0 {
			return nil
		}
		forced = append(forced, ancestor)
	}
	return forced
}
