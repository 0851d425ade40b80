package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// removalTimeout bounds the removal of the test objects. It outlasts the backoffs of a minute without schema quota.
const removalTimeout = 2 * time.Minute

// testObjects creates the temporary objects of one check, and removes them.
//
// A gateway takes a topic for a queue only if the topic has the queue's consumer. The test topics have no consumers, or
// consumers with a random name. Gateways also skip names that start with a dot, but YDB may reserve those names for
// itself (schemeshard_system_names.cpp).
type testObjects struct {
	conn *ydb.Conn
	// name is unique to this check. It starts the names of all objects, consumers and semaphores.
	name  string
	count int

	created []testObject // those that may exist, oldest first
	// parents are the directories that were missing, so that creating an object may have created them.
	parents []string
	// exceeded is the first response that reported a limit or a spent quota. The tests after it say
	// nothing about the cluster's features.
	exceeded error
}

// testObject is a topic, a coordination node or a directory.
type testObject struct {
	path string
	drop func(ctx context.Context, path string) error
}

func newTestObjects(conn *ydb.Conn) *testObjects {
	return &testObjects{conn: conn, name: "sqsgate-check-" + strconv.FormatUint(rand.Uint64(), 36)}
}

// newPath returns an unused path directly in the directory.
func (o *testObjects) newPath(dir string) string {
	o.count++
	return path.Join(dir, o.name+"-"+strconv.Itoa(o.count))
}

// newTopic returns the request for a topic without consumers directly in the directory.
func (o *testObjects) newTopic(dir string) *Ydb_Topic.CreateTopicRequest {
	return &Ydb_Topic.CreateTopicRequest{
		Path:                 o.newPath(dir),
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: 1},
	}
}

func (o *testObjects) createTopic(ctx context.Context, req *Ydb_Topic.CreateTopicRequest) error {
	return o.create(ctx, testObject{req.GetPath(), o.dropTopic}, func(ctx context.Context) error {
		_, err := ydb.CreateTopic(ctx, o.conn.Topics(), o.conn.Scheme(), o.conn.Database(), req)
		return err
	})
}

func (o *testObjects) createNode(ctx context.Context, dir string) testNode {
	node := o.newPath(dir)
	err := o.create(ctx, testObject{node, o.dropNode}, func(ctx context.Context) error {
		return ydb.CreateNode(ctx, o.conn.Coordination(), o.conn.Scheme(), o.conn.Database(), node)
	})
	return testNode{node, err}
}

func (o *testObjects) createDirectory(ctx context.Context, parent string) error {
	dir := o.newPath(parent)
	return o.create(ctx, testObject{dir, o.dropDirectory}, func(ctx context.Context) error {
		return ydb.MakeDirectory(ctx, o.conn.Scheme(), o.conn.Database(), dir)
	})
}

// create sends the request for an object, and records what remove must drop. It awaits the response even if ctx ends,
// because the cluster could otherwise create the object after its removal. The connection bounds that wait.
func (o *testObjects) create(ctx context.Context, object testObject, request func(context.Context) error) error {
	parents, err := o.unrecordedParents(ctx, path.Dir(object.path))
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	err = retryQuota(ctx, func() error { return request(context.WithoutCancel(ctx)) })
	exceeded := ydb.OverLimit(err) || ydb.OverSchemaQuota(err)
	if exceeded {
		o.exceeded = cmp.Or(o.exceeded, err)
	}
	if !exceeded && !isRefusal(err) { // The object may exist even if the call failed.
		o.created = append(o.created, object)
		o.parents = append(o.parents, parents...)
	}
	return err
}

// unrecordedParents returns the missing directories that an object in dir may create, unless an earlier one has recorded them.
func (o *testObjects) unrecordedParents(ctx context.Context, dir string) ([]string, error) {
	isInDir := func(object testObject) bool { return path.Dir(object.path) == dir }
	if slices.ContainsFunc(o.created, isInDir) {
		return nil, nil
	}

	_, missing, err := nearestDirectory(ctx, o.conn, dir)
	return missing, err
}

// isRefusal reports whether err proves that the request has created nothing.
func isRefusal(err error) bool {
	unsupported := ydb.Is(err, Ydb.StatusIds_UNSUPPORTED) || status.Code(err) == codes.Unimplemented
	return unsupported || ydb.Denied(err) || ydb.Is(err, Ydb.StatusIds_BAD_REQUEST)
}

// remove drops all objects, and the directories that were created for them. Its error names those that may be left.
func (o *testObjects) remove(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()

	objects := slices.Clone(o.created)
	slices.Sort(o.parents)
	for _, dir := range slices.Backward(slices.Compact(o.parents)) { // A directory precedes its parent.
		objects = append(objects, testObject{dir, o.dropDirectory})
	}

	var left []string
	var cause error
	for _, object := range objects {
		drop := func() error { return object.drop(ctx, object.path) }
		if err := ydb.Repeat(ctx, func() error { return awaitQuota(ctx, drop) }); err != nil {
			left = append(left, object.path)
			cause = cmp.Or(cause, err)
		}
	}
	if cause != nil {
		return fmt.Errorf("cannot remove the test objects %v: %w", left, cause)
	}
	return nil
}

func (o *testObjects) dropTopic(ctx context.Context, topic string) error {
	return ydb.DropTopic(ctx, o.conn.Topics(), topic, "")
}

func (o *testObjects) dropNode(ctx context.Context, node string) error {
	resp, err := o.conn.Coordination().DropNode(ctx, &Ydb_Coordination.DropNodeRequest{Path: node})
	err = ydb.Operation(resp.GetOperation(), err, nil)
	if !ydb.Missing(err) {
		return err
	}

	// A failed lookup has the same status as a missing node.
	stays, err := exists(ctx, o.conn, node)
	if stays {
		return ydb.ErrUnconfirmed
	}
	return err
}

// dropDirectory keeps a directory that is not empty, because a gateway or another check has started to use it.
func (o *testObjects) dropDirectory(ctx context.Context, dir string) error {
	_, err := ydb.RemoveDirectory(ctx, o.conn.Scheme(), dir)
	return err
}

// retryQuota repeats a schema operation while the quota is spent and the connection's backoff is short. A check takes
// about 25 operations on a serverless database, which grants 30 a minute.
func retryQuota(ctx context.Context, operation func() error) error {
	for {
		err := operation()
		if !ydb.OverSchemaQuota(err) || errors.Is(err, ydb.ErrBackoff) || ctx.Err() != nil {
			return err
		}
	}
}

// awaitQuota is like retryQuota, but also waits for the end of a long backoff.
func awaitQuota(ctx context.Context, operation func() error) error {
	for {
		err := retryQuota(ctx, operation)
		if !ydb.OverSchemaQuota(err) || !retry.Wait(ctx, time.Second, nil) {
			return err
		}
	}
}

// describePath returns the error of describing a path.
func describePath(ctx context.Context, conn *ydb.Conn, p string) error {
	resp, err := conn.Scheme().DescribePath(ctx, &Ydb_Scheme.DescribePathRequest{Path: p})
	return ydb.Operation(resp.GetOperation(), err, nil)
}

// exists reports whether a path exists, even if the user may not describe it.
func exists(ctx context.Context, conn *ydb.Conn, p string) (bool, error) {
	err := describePath(ctx, conn, p)
	switch {
	case err == nil, ydb.Denied(err):
		return true, nil
	case ydb.Missing(err):
		return false, nil
	}
	return false, fmt.Errorf("describing %s: %w", p, err)
}

// nearestDirectory returns dir if it exists, and otherwise its nearest ancestor that does, with the directories below it.
func nearestDirectory(ctx context.Context, conn *ydb.Conn, dir string) (nearest string, missing []string, _ error) {
	for ; len(dir) > len(conn.Database()); dir = path.Dir(dir) {
		found, err := exists(ctx, conn, dir)
		if found || err != nil {
			return dir, missing, err
		}
		missing = append(missing, dir)
	}
	return dir, missing, nil
}
