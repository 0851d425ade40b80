package main

import (
	"bytes"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"

	"sqsgate/config"
	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/human"
)

// accessKeys combines the keys of the settings with those of the keys file, and keeps a gateway up
// to date with both.
type accessKeys struct {
	enabled bool          // signatures are required
	path    string        // of the keys file; empty if none is used
	options sigv4.Options // without keys

	// Set by attach.
	server *gateway.Server
	log    *slog.Logger
	audit  *audit.Log

	mu      sync.Mutex // serializes the watcher and SIGHUP
	current *keySet
}

// keySet is one valid combination of keys. It is immutable.
type keySet struct {
	inline, all config.Keys
	file        []byte
	verifier    *sigv4.Verifier // nil without authentication
	limits      map[string]auth.KeyLimits
}

// loadKeys reads the keys that cfg names.
func loadKeys(cfg config.Config) (k *accessKeys, err error) {
	k = &accessKeys{enabled: cfg.Auth.Mode == config.AuthSigV4, options: sigv4.Options{OtherServices: []string{"sts", sns.Service}}}
	if k.enabled {
		k.path = cfg.Auth.KeysFile
	}
	k.options.AllowNoKeys = k.path != "" // revoking the last key must take effect
	if cfg.Auth.StrictRegion {
		k.options.Region = cfg.Region
	}
	file, err := k.read()
	if err != nil {
		return nil, err
	}
	k.current, err = k.build(cfg.Auth.Keys, file)
	return k, err
}

// attach connects the gateway that was created with the current keys.
func (k *accessKeys) attach(server *gateway.Server, log *slog.Logger, auditLog *audit.Log) {
	k.server = server
	k.log = log
	k.audit = auditLog
	k.warnIfEmpty()
}

func (k *accessKeys) fileError(err error) error {
	return &config.Error{Key: "auth-keys-file", Value: k.path, Err: err}
}

func (k *accessKeys) read() ([]byte, error) {
	if k.path == "" {
		return nil, nil
	}
	file, err := config.ReadKeysFile(k.path)
	if err != nil {
		return nil, k.fileError(err)
	}
	return file, nil
}

func (k *accessKeys) build(inline config.Keys, file []byte) (*keySet, error) {
	set := &keySet{inline: inline, file: file, limits: make(map[string]auth.KeyLimits)}
	if !k.enabled {
		return set, nil
	}
	set.all = inline
	if k.path != "" {
		fromFile, err := resolveKeysFile(file, byID(inline))
		if err != nil {
			return nil, k.fileError(err)
		}
		set.all = slices.Concat(inline, fromFile)
	}
	o := k.options
	for _, key := range set.all {
		o.Keys = append(o.Keys, sigv4.Key{
			AccessKeyID: key.AccessKeyID,
			Secret:      string(key.Secret),
			Principal:   key.Principal,
			Queues:      key.Queues,
			Topics:      key.Topics,
			Actions:     key.Actions,
		})
		if l := key.Limits; l != (config.KeyLimits{}) {
			set.limits[key.AccessKeyID] = auth.KeyLimits{RequestsPerSecond: l.RequestsPerSecond, RequestBytes: int64(l.RequestBytes), Queues: l.Queues}
		}
	}
	var err error
	if set.verifier, err = sigv4.New(o); err != nil {
		return nil, fmt.Errorf("access keys: %w", err)
	}
	return set, nil
}

func resolveKeysFile(raw []byte, inline map[string]config.Key) (config.Keys, error) {
	file, err := config.ParseKeysFile(raw)
	if err != nil {
		return nil, err
	}
	keys, err := file.Resolved()
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		if _, twice := inline[key.AccessKeyID]; twice {
			return nil, fmt.Errorf("key %q is also in auth.keys", human.KeyID(key.AccessKeyID))
		}
	}
	return keys, nil
}

func byID(keys config.Keys) map[string]config.Key {
	m := make(map[string]config.Key, len(keys))
	for _, key := range keys {
		m[key.AccessKeyID] = key
	}
	return m
}

// reloadFile applies the keys file if it has changed. After an error the previous keys stay in use.
func (k *accessKeys) reloadFile() error {
	file, err := k.read()
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if bytes.Equal(file, k.current.file) {
		return nil
	}
	set, err := k.build(k.current.inline, file)
	if err != nil {
		return err
	}
	k.apply(set)

	fromFile := set.all[len(set.inline):]
	for _, text := range fromFile.Warnings() {
		logWarning(k.log, config.Warning{Key: "auth-keys-file", Text: text})
	}
	return nil
}

// reloadSettings applies new keys of the settings, provided that they are valid and that commit
// succeeds. It uses the last valid keys file, so a bad one does not block other changes.
func (k *accessKeys) reloadSettings(inline config.Keys, commit func() error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	set, err := k.build(inline, k.current.file)
	if err != nil {
		return err
	}
	if err := commit(); err != nil {
		return err
	}
	k.apply(set)
	return nil
}

// apply switches the gateway to a set and reports the differences. k.mu is held.
func (k *accessKeys) apply(set *keySet) {
	before, after := k.current.all, byID(set.all)
	k.current = set
	k.server.SetAuth(set.verifier, set.limits)
	report := func(action string, key config.Key) {
		k.log.Info("access keys changed", slog.String("action", action), slog.String("access_key_id", key.AccessKeyID))
		k.audit.Record(audit.Event{Action: action, Outcome: audit.Success, Resource: key.AccessKeyID, Detail: describeKey(key)})
	}
	for _, old := range before {
		if key, kept := after[old.AccessKeyID]; !kept {
			report("RevokeKey", old)
		} else if !reflect.DeepEqual(old, key) {
			report("ChangeKey", key)
		}
		delete(after, old.AccessKeyID)
	}
	for _, key := range set.all {
		if _, added := after[key.AccessKeyID]; added {
			report("AddKey", key)
		}
	}
	k.warnIfEmpty()
}

func (k *accessKeys) warnIfEmpty() {
	if k.enabled && len(k.current.all) == 0 {
		k.log.Warn("there are no access keys; all SQS requests are denied", slog.String("keys_file", k.path))
	}
}
