package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
	"sqsgate/internal/definition"
)

// hasShards reports whether a queue has the attribute YdbShards, and so belongs to a sqsgate. Other servers ignore or
// reject the name, each in its own way. An outage is an error, because the import would lose attributes without a note.
func (e *endpoint) hasShards(ctx context.Context, queueURL string) (bool, error) {
	if _, region := parseAmazon(*e.Options().BaseEndpoint); region != "" {
		return false, nil
	}

	attributes, err := e.namedAttributes(ctx, &queueURL, api.AttrShards)
	if isTransient(err) || isOutage(err) || isMissingQueue(err) {
		return false, err
	}
	return attributes[api.AttrShards] != "", nil
}

// readDefinition returns the definition of a sqsgate's queue, or nil if its release reports none. It adds the Ydb
// attributes that the plan needs to effective.
func (e *endpoint) readDefinition(ctx context.Context, queueURL string, effective map[string]string) (*definition.Queue, error) {
	reported, err := e.namedAttributes(ctx, &queueURL, definition.Attribute)
	if isUnknownAttribute(err) {
		return nil, e.readExtensions(ctx, queueURL, effective)
	}
	if err != nil {
		return nil, err
	}

	defined := new(definition.Queue)
	if err := json.Unmarshal([]byte(reported[definition.Attribute]), defined); err != nil {
		return nil, fmt.Errorf("decoding %s: %w", definition.Attribute, err)
	}

	settings, err := e.namedAttributes(ctx, &queueURL, migrate.TopicSettings()...)
	maps.Copy(effective, settings)

	// Unless the queue has set one, they serve only a note. A topic that cannot be described must not end the import then.
	if !slices.ContainsFunc(migrate.TopicSettings(), func(key string) bool { return defined.Attributes[key] != "" }) {
		return defined, nil
	}
	return defined, err
}

// readExtensions adds all Ydb attributes of a queue to effective.
func (e *endpoint) readExtensions(ctx context.Context, queueURL string, effective map[string]string) error {
	names := append(migrate.TopicSettings(), api.AttrShards)
	values, err := e.namedAttributes(ctx, &queueURL, append(names, api.AttrDefaultGroup)...)
	if isUnknownAttribute(err) { // Releases before 0.7 have no default group.
		values, err = e.namedAttributes(ctx, &queueURL, names...)
	}

	maps.Copy(effective, values)
	return err
}
