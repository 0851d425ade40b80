package main

import (
	"sqsgate/codec"
	"sqsgate/config"
	"sqsgate/config/ydbsettings"
	"sqsgate/internal/ydb"
)

// checkSettings reports the errors that runServe would find at startup in the declared queues,
// access keys, codec names and referenced files. It does not touch the listen addresses, the data
// directory or the database. An invalid setting is a *config.Error.
func checkSettings(cfg config.Config) error {
	if _, err := declarations(cfg); err != nil {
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
		if err := ydb.CheckOptions(ydbsettings.Options(cfg, nil)); err != nil {
			return &config.Error{Key: "ydb", Value: cfg.YDB, Err: err}
		}
	}
	_, err := loadCertificates(cfg)
	return err
}
