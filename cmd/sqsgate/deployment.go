package main

import (
	"errors"
	"fmt"

	"sqsgate/config"
	"sqsgate/gateway/catalog"
)

// changeFrom parses --change-settings-from. It returns nil if the flag is not set.
func changeFrom(cfg config.Config) (*catalog.Deployment, error) {
	if cfg.ChangeSettingsFrom == "" {
		return nil, nil
	}
	from, err := catalog.ParseDeployment(cfg.ChangeSettingsFrom)
	if err != nil {
		return nil, &config.Error{Key: "change-settings-from", Value: cfg.ChangeSettingsFrom, Err: err}
	}
	return &from, nil
}

// catalogError turns a setting that contradicts the stored state into a *config.Error, so that
// the process exits with status 2.
func catalogError(err error) error {
	var wrong *catalog.SettingsError
	if !errors.As(err, &wrong) {
		return fmt.Errorf("catalog: %w", err)
	}
	if wrong.Value == "" { // config.Error does not show an empty value
		return &config.Error{Key: wrong.Setting, Err: fmt.Errorf("is not set: %w", wrong.Err)}
	}
	return &config.Error{Key: wrong.Setting, Value: wrong.Value, Err: wrong.Err}
}
