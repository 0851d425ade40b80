package main

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
)

// In YDB, a user has every permission on the objects that it has created, and needs a permission to create only on the
// nearest existing directory. A test therefore proves something only if it creates its object in the same directory
// as the gateway does, or uses the same existing object.

const (
	permissionConnect         = "ydb.database.connect"
	permissionDescribe        = "ydb.granular.describe_schema"
	permissionCreateDirectory = "ydb.granular.create_directory"
	permissionCreateTopic     = "ydb.granular.create_queue"
	permissionCreateNode      = "ydb.granular.create_table"
	permissionRead            = "ydb.granular.select_row"
	permissionWrite           = "ydb.granular.update_row"
)

// These are the entries of the state root that a gateway needs for its start and for a new queue.
const (
	catalogTopic     = "catalog"
	membersNode      = "members"
	journalDirectory = "journal"
)

// missingPermission is a permission that the YDB user lacks on a path.
type missingPermission struct {
	permission string
	path       string
	response   error
}

// lacking returns the error that names each permission once, and quotes the first response.
func lacking(missing []missingPermission) error {
	var names []string
	for _, m := range missing {
		name := m.permission + " on " + m.path
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return fmt.Errorf("the YDB user lacks the permission %s (see docs/ydb.md#permissions): %w",
		strings.Join(names, ", and "), missing[0].response)
}

// require records a missing permission if err is a denial. It returns any other error.
func (p *probe) require(permission, object string, err error) error {
	if !ydb.Denied(err) {
		return err
	}
	p.missing = append(p.missing, missingPermission{permission, object, err})
	return nil
}

// requireToCreate is like require, for the error of creating an object in dir.
func (p *probe) requireToCreate(ctx context.Context, permission, dir string, err error) error {
	if !ydb.Denied(err) {
		return err
	}
	nearest, _, lookupErr := nearestDirectory(ctx, p.conn, dir)
	if lookupErr != nil {
		return lookupErr
	}
	return p.require(permission, nearest, err)
}

// recommend warns if err is the denial of a permission that the gateway can start without. It returns any other error.
func (p *probe) recommend(permission, object, consequence string, err error) error {
	if !ydb.Denied(err) {
		return err
	}
	p.warn(fmt.Sprintf("the YDB user lacks the permission %s on %s, so %s", permission, object, consequence))
	return nil
}

// storedState tests the permissions on the catalog and the coordination node, which another user may have created.
// It stores nothing in them.
func (p *probe) storedState(ctx context.Context) error {
	topic := path.Join(p.stateRoot, catalogTopic)
	if err := p.ifExists(ctx, topic, p.storedCatalog); err != nil {
		return fmt.Errorf("testing the permissions on %s: %w", topic, err)
	}

	node := path.Join(p.stateRoot, membersNode)
	if err := p.ifExists(ctx, node, p.storedNode); err != nil {
		return fmt.Errorf("testing the permissions on %s: %w", node, err)
	}
	return nil
}

// ifExists runs the test of an object unless the object is missing.
func (p *probe) ifExists(ctx context.Context, object string, test func(context.Context, string) error) error {
	found, err := exists(ctx, p.conn, object)
	if !found {
		return err
	}
	return test(ctx, object)
}

func (p *probe) storedCatalog(ctx context.Context, topic string) error {
	for _, use := range p.useTopic(ctx, topic) {
		if err := p.require(use.permission, topic, use.err); err != nil {
			return err
		}
	}
	return nil
}

// storedQueue tests the permissions on the topic of one existing queue. They are inherited from the queue root, so one
// topic stands for all that sqsgate has created.
func (p *probe) storedQueue(ctx context.Context, stored *catalog.Catalog) {
	_, entries := stored.BoundQueues()
	for _, e := range entries {
		if e.SNS != nil || stored.MayBeForeign(&e.Queue) {
			continue
		}
		for _, use := range p.useTopic(ctx, e.Topic) {
			// Other errors are normal here: the queue may have been deleted, or its first partition may have split.
			_ = p.recommend(use.permission, e.Topic, "it cannot serve the queue "+e.Name, use.err)
		}
		return
	}
}

// topicUse is the outcome of a call that needs a permission on a topic.
type topicUse struct {
	permission string
	err        error
}

// useTopic describes a topic, and opens a read session and a write session on it. It writes and commits nothing.
func (p *probe) useTopic(ctx context.Context, topic string) []topicUse {
	ctx, endSessions := context.WithCancel(ctx)
	defer endSessions()

	describeErr := describePath(ctx, p.conn, topic)
	_, _, writeErr := ydb.OpenWriter(ctx, p.conn.Topics(), topic, 0, p.objects.name)
	reader, readErr := ydb.OpenReader(ctx, p.conn.Topics(), ydb.ReadRequest{Path: topic, Credit: 1})
	if readErr == nil {
		reader.Close()
	}
	return []topicUse{{permissionDescribe, describeErr}, {permissionRead, readErr}, {permissionWrite, writeErr}}
}

func (p *probe) storedNode(ctx context.Context, node string) error {
	return p.require(permissionRead+" or "+permissionWrite, node, p.hold(ctx, node))
}

// listings tests that the database exists, and that the user may list it and the roots.
func (p *probe) listings(ctx context.Context) error {
	database := p.conn.Database()
	err := p.list(ctx, database)
	p.row("listing the database", has(err), "discovering existing topics")
	if err != nil && !ydb.Denied(err) {
		return fmt.Errorf("cannot list the database %s: %w", database, err)
	}

	const consequence = "it cannot find the topics and the state that are stored there"
	for _, dir := range slices.Compact([]string{database, p.queueRoot, p.stateRoot}) {
		if dir != database {
			err = p.list(ctx, dir)
		}
		err := p.recommend(permissionDescribe, dir, consequence, err)
		if err != nil && !ydb.Missing(err) {
			return fmt.Errorf("cannot list %s: %w", dir, err)
		}
	}
	return nil
}

func (p *probe) list(ctx context.Context, dir string) error {
	resp, err := p.conn.Scheme().ListDirectory(ctx, &Ydb_Scheme.ListDirectoryRequest{Path: dir})
	return ydb.Operation(resp.GetOperation(), err, nil)
}

// creations creates an object of each kind in each directory in which the gateway does. It returns the coordination
// node for the test of that feature.
func (p *probe) creations(ctx context.Context) (testNode, error) {
	// The order is that of a gateway, because the first object may create the state root, which the user then owns.
	if err := p.topicIn(ctx, p.stateRoot); err != nil {
		return testNode{}, err
	}
	node, err := p.findOrCreateNode(ctx)
	if err != nil {
		return testNode{}, err
	}
	if err := p.ifExists(ctx, path.Join(p.stateRoot, journalDirectory), p.topicIn); err != nil {
		return testNode{}, err
	}
	if err := p.topicIn(ctx, p.queueRoot); err != nil {
		return testNode{}, err
	}

	const consequence = "it cannot delete a queue while the database is full"
	err = p.objects.createDirectory(ctx, p.stateRoot)
	return node, p.recommend(permissionCreateDirectory, p.stateRoot, consequence, err)
}

// findOrCreateNode returns the gateways' coordination node, or a test node if there is none yet.
func (p *probe) findOrCreateNode(ctx context.Context) (testNode, error) {
	members := path.Join(p.stateRoot, membersNode)
	if found, err := exists(ctx, p.conn, members); found || err != nil {
		return testNode{path: members}, err
	}

	node := p.objects.createNode(ctx, p.stateRoot)
	if !ydb.Denied(node.err) { // The test of the feature reports any other error.
		return node, nil
	}
	return node, p.requireToCreate(ctx, permissionCreateNode, p.stateRoot, node.err)
}

// topicIn tests the permission to create a topic in the directory.
func (p *probe) topicIn(ctx context.Context, dir string) error {
	err := p.objects.createTopic(ctx, p.objects.newTopic(dir))
	return p.requireToCreate(ctx, permissionCreateTopic, dir, err)
}
