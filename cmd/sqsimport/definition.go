package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsgate/gateway/api"
)

// serverKind says how the queues of an endpoint are read.
type serverKind int

const (
	otherServer serverKind = iota
	sqsgateServer
)

// errOldRelease rejects a server that cannot say which attributes were set, or whether it keeps its data on disk.
var errOldRelease = errors.New("the server runs sqsgate 0.18 or earlier; upgrade it first, or use the command of its own release")

// detectKind recognizes a sqsgate by the attributes that it knows. Other servers ignore or reject their names, each in its
// own way. An outage is an error, because the import would lose attributes without a note.
func (e *endpoint) detectKind(ctx context.Context, queueURL string) (serverKind, error) {
	if e.isAmazon() {
		return otherServer, nil
	}

	attributes, err := e.namedAttributes(ctx, &queueURL, api.AttrShards)
	if attributes[api.AttrShards] != "" {
		return sqsgateServer, nil
	}
	if isUnknownAttribute(err) {
		if _, err = e.namedAttributes(ctx, &queueURL, api.AttrMinActivePartitions); err == nil {
			return otherServer, errOldRelease
		}
	}

	sqsgateHasFailed := e.listScope != "" && !isUnknownAttribute(err)
	if isTransient(err) || isOutage(err) || isMissingQueue(err) || sqsgateHasFailed {
		return otherServer, err
	}
	return otherServer, nil
}

// definingAttributes returns the names to request for the SQS attributes of a queue. A sqsgate is not asked for All, because
// a count can open the queue. That expires messages, even if the consumer is another application's.
func (k serverKind) definingAttributes() []string {
	if k == otherServer {
		return []string{api.AttrAll}
	}
	return append(slices.DeleteFunc(api.QueueAttributeNames(), isExtension), api.AttrArn)
}

// settings returns the SQS attributes of a queue without opening it.
func (e *endpoint) settings(ctx context.Context, queueURL *string) (map[string]string, error) {
	return e.namedAttributes(ctx, queueURL, e.kind.definingAttributes()...)
}

// isExtension reports whether only sqsgate has an attribute.
func isExtension(attribute string) bool { return strings.HasPrefix(attribute, "Ydb") }

// releasedTopicSettings returns the topic settings that every release has. The list is frozen, because a gateway
// rejects a whole request for one name that it does not know.
func releasedTopicSettings() []string {
	return []string{api.AttrMinActivePartitions, api.AttrMaxActivePartitions, api.AttrPartitionWriteSpeedBytes, api.AttrTopicRetention}
}

// readDefinition returns the definition of a sqsgate's queue. It adds the Ydb attributes that the plan needs to effective.
func (e *endpoint) readDefinition(ctx context.Context, queueURL string, effective map[string]string) (*api.Definition, error) {
	defined, err := e.reportedDefinition(ctx, &queueURL)
	if err != nil {
		return nil, err
	}

	settings, err := e.namedAttributes(ctx, &queueURL, releasedTopicSettings()...)
	maps.Copy(effective, settings)

	// Unless the queue has set one, they serve only a note. A topic that cannot be described must not end the import then.
	if !slices.ContainsFunc(releasedTopicSettings(), func(key string) bool { return defined.Attributes[key] != "" }) {
		return defined, nil
	}
	return defined, err
}

func (e *endpoint) reportedDefinition(ctx context.Context, queueURL *string) (*api.Definition, error) {
	reported, err := e.namedAttributes(ctx, queueURL, api.AttrDefinition)
	if isUnknownAttribute(err) {
		return nil, errOldRelease
	}
	if err != nil {
		return nil, err
	}

	defined := new(api.Definition)
	if err := json.Unmarshal([]byte(reported[api.AttrDefinition]), defined); err != nil {
		return nil, fmt.Errorf("decoding %s: %w", api.AttrDefinition, err)
	}
	if defined.DefaultConsumer == "" {
		return nil, errOldRelease
	}
	return defined, nil
}
