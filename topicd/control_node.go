package topicd

import (
	"context"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"

	"sqsgate/topicd/internal/coordination"
	"sqsgate/topicd/store"
)

// RestartCoordinationNode imitates a restart of the node's tablet that lasts for the duration away. It returns
// immediately. The node's streams end with UNAVAILABLE, and so do new ones until the tablet is back. From then
// on, each session has its timeout plus the node's grace period to attach again. Watches are lost.
func (c *Control) RestartCoordinationNode(path string, away time.Duration) error {
	return c.onNode(path, func(n *node) { n.restart(time.Now().Add(away)) })
}

// ExpireCoordinationSession ends a session as if its timeout had passed. Its stream ends with SESSION_EXPIRED.
func (c *Control) ExpireCoordinationSession(path string, id uint64) error {
	return c.onSession(path, id, (*coordination.Node).Expire)
}

// StrandCoordinationSession imitates the loss of a session's proxy. Its stream ends with UNAVAILABLE, but its timeout
// does not start. The session keeps its semaphores until a client attaches to it or the node's tablet restarts.
func (c *Control) StrandCoordinationSession(path string, id uint64) error {
	return c.onSession(path, id, (*coordination.Node).Strand)
}

// onSession runs a step that reports whether the session exists.
func (c *Control) onSession(path string, id uint64, step func(*coordination.Node, uint64) bool) error {
	found := false
	if err := c.onNode(path, func(n *node) { found = step(n.state, id) }); err != nil || found {
		return err
	}
	return fmt.Errorf("topicd: coordination node %s has no session %d", path, id)
}

// CoordinationSessions returns the sessions of a node in the order of their creation.
func (c *Control) CoordinationSessions(path string) ([]*Ydb_Coordination.SessionDescription, error) {
	var sessions []*Ydb_Coordination.SessionDescription
	if err := c.onNode(path, func(n *node) { sessions = n.state.Sessions() }); err != nil {
		return nil, err
	}
	return sessions, nil
}

// onNode runs a step of the node at a path, absolute or relative to the database.
func (c *Control) onNode(path string, step func(*node)) error {
	s := c.server.Load()
	if s == nil {
		return errNoServer
	}
	e, err := s.findNode(context.Background(), path)
	if err != nil {
		return err
	}
	return e.node.run(context.Background(), store.RoomNone, func(*store.Batch) { step(e.node) })
}
