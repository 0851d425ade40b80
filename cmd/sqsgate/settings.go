package main

import (
	"sqsgate/codec"
	"sqsgate/config"
	"sqsgate/internal/ydb"
)

// checkSettings looks for what runServe would find wrong with settings before it serves:
// in declared queues, access keys, names of codecs, and files that are named. Addresses,
// the data directory and the cluster are not touched. Errors that a setting causes are *config.Error.
func checkSettings(cfg config.Config) error {
	if _, err := declarations(cfg.Queues); err != nil {
		return err
	}
	if _, err := changeFrom(cfg); err != nil {
		return err
	}
	if _, err := codec.NewEncodings(cfg.Codecs); err != nil {
		return &config.Error{Key: "codecs", Err: err}
	}
	if _, err := loadKeys(cfg); err != nil {
		return err
	}
	if !cfg.Embedded() {
		if err := ydb.CheckOptions(clusterOptions(cfg, nil)); err != nil {
			return &config.Error{Key: "ydb", Value: cfg.YDB, Err: err}
		}
	}
	_, err := loadCertificates(cfg)
	return err
}
