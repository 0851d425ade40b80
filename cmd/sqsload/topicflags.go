package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"sqsgate/cmd/sqsload/internal/admin"
	"sqsgate/cmd/sqsload/internal/topic"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/internal/textfile"
	"sqsgate/internal/ydb"
)

// topicFlags select the source of partition statistics.
type topicFlags struct {
	Topic        string `group:"topic" placeholder:"ADDRESS" help:"Topic API address, grpc[s]://host:port/database. Used for partition statistics, --topic-share and the mixed scenario."`
	Admin        string `group:"topic" name:"admin" placeholder:"URL" help:"URL or HOST:PORT of the gateway's admin port. Used for partition statistics if --topic is not set. Without either, partitions are not shown."`
	AdminToken   string `group:"topic" name:"admin-token-file" env:"SQSGATE_ADMIN_TOKEN_FILE" type:"path" placeholder:"FILE" help:"File that contains the bearer token for the admin port. Default: the token in $SQSGATE_ADMIN_TOKEN."`
	Root         string `group:"topic" name:"topic-root" placeholder:"PATH" help:"Directory of the queues' topics, relative to the database. Must match the gateway's --queue-root."`
	Consumer     string `group:"topic" name:"topic-consumer" placeholder:"NAME" help:"Topic consumer that backs the queue. Default: the one that gateways create."`
	User         string `group:"topic" name:"ydb-user" placeholder:"NAME" help:"User for the Topic API. Default: anonymous."`
	Password     string `group:"topic" name:"ydb-password" env:"SQSGATE_YDB_PASSWORD" placeholder:"PASSWORD" help:"Password of --ydb-user. Flags are visible in the process list, so prefer --ydb-password-file or the environment variable."`
	PasswordFile string `group:"topic" name:"ydb-password-file" type:"path" placeholder:"FILE" help:"File that contains the password of --ydb-user."`
	InDatabase   bool   `group:"topic" name:"ydb-user-in-database" help:"Log in as a user that is defined in the database, not for the whole cluster."`
	Token        string `group:"topic" name:"ydb-token" env:"SQSGATE_YDB_TOKEN" placeholder:"TOKEN" help:"Access token for the Topic API. Flags are visible in the process list, so prefer --ydb-token-file or the environment variable."`
	TokenFile    string `group:"topic" name:"ydb-token-file" type:"path" placeholder:"FILE" help:"File that contains the access token. It is reloaded when it changes."`
	CAFile       string `group:"topic" name:"ydb-ca-file" type:"path" placeholder:"FILE" help:"PEM CA certificates to trust for grpcs:// addresses."`
	Balancer     string `group:"topic" name:"ydb-balancer" placeholder:"POLICY" help:"Nodes to use for the Topic API: random (any discovered node), nearest-dc or single (only the address in --topic, for a port forward or a mapped container port). Default: random."`
}

// partitions provides the partition statistics of queues.
type partitions interface {
	Source(queue string) series.Source
	Close()
}

// connect returns nil if neither --topic nor --admin is set.
func (f *topicFlags) connect(ctx context.Context, remote bool, secure tlsFlags) (partitions, error) {
	if f.Topic == "" {
		if f.Admin == "" {
			return nil, nil
		}
		clientTLS, err := secure.clientTLS()
		if err != nil {
			return nil, err
		}
		return admin.Connect(ctx, admin.Options{URL: secure.url(f.Admin), AllowRemote: remote, Token: os.Getenv("SQSGATE_ADMIN_TOKEN"), TokenFile: f.AdminToken, TLS: clientTLS})
	}
	o := topic.Options{
		Connection: ydb.Options{
			DSN: f.Topic, User: f.User, UserInDatabase: f.InDatabase, TokenFile: f.TokenFile, CAFile: f.CAFile,
			Password: strings.TrimRight(f.Password, "\r\n"), Token: strings.TrimSpace(f.Token),
			Balancer: ydb.Balancer(f.Balancer),
		},
		AllowRemote: remote, Root: f.Root, Consumer: f.Consumer,
	}
	if f.PasswordFile != "" {
		if f.Password != "" {
			return nil, errors.New("give either --ydb-password or --ydb-password-file")
		}
		raw, err := textfile.Read(f.PasswordFile, textfile.MaxSecretBytes)
		if err != nil {
			return nil, fmt.Errorf("--ydb-password-file: %w", err)
		}
		o.Connection.Password = strings.TrimRight(string(raw), "\r\n")
	}
	return topic.Connect(ctx, o)
}
