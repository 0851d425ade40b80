package ydbsettings

import (
	"log/slog"

	"sqsgate/config"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/cloud"
)

// Options returns the address, the credentials and the TLS files of resolved settings. log may be nil.
func Options(cfg config.Config, log *slog.Logger) ydb.Options {
	return ydb.Options{
		DSN:       cfg.YDB,
		User:      cfg.YDBUser,
		Password:  string(cfg.YDBPassword),
		Token:     string(cfg.YDBToken),
		TokenFile: cfg.YDBTokenFile,
		CAFile:    cfg.YDBCAFile,
		Logger:    log,

		UserInDatabase:        cfg.YDBUserInDatabase,
		PasswordFile:          cfg.YDBPasswordFile,
		ServiceAccountKey:     string(cfg.YDBSAKey),
		ServiceAccountKeyFile: cfg.YDBSAKeyFile,
		IAMEndpoint:           cfg.YDBIAMEndpoint,
		Metadata:              cfg.YDBMetadataCredentials,
		MetadataURL:           cfg.YDBMetadataURL,
		Cloud:                 cloud.Logins{},
		OAuth2KeyFile:         cfg.YDBOAuth2KeyFile,
		CertFile:              cfg.YDBClientCertFile,
		KeyFile:               cfg.YDBClientKeyFile,
		Balancer:              ydb.Balancer(cfg.YDBBalancer),
	}
}
