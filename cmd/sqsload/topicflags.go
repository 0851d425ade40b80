package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"sqsgate/cmd/sqsload/admin"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/topic"
	"sqsgate/internal/ydb"
)

// topicFlags say where the partitions of the queue can be read.
type topicFlags struct {
	Topic        string `placeholder:"ADDRESS" help:"Topic API to read the queue's partitions from, grpc[s]://host:port/database. Default: as --admin says."`
	Admin        string `name:"admin" placeholder:"URL" help:"Admin port of the gateway to read the partitions from where --topic is not given: http[s]://host:port. Default: partitions are not shown."`
	AdminToken   string `name:"admin-token-file" type:"path" placeholder:"FILE" help:"File that holds the token of the admin port."`
	Root         string `name:"topic-root" placeholder:"PATH" help:"Directory of the queues' topics, relative to the database, as in --queue-root of the gateway."`
	Consumer     string `name:"topic-consumer" placeholder:"NAME" help:"Consumer that makes a topic a queue. Default: the one that gateways make."`
	User         string `name:"ydb-user" help:"User for the Topic API. Default: anonymous."`
	Password     string `name:"ydb-password" env:"SQSGATE_YDB_PASSWORD" placeholder:"PASSWORD" help:"Password of --ydb-user. Visible in the process list: better the variable or --ydb-password-file."`
	PasswordFile string `name:"ydb-password-file" type:"path" placeholder:"FILE" help:"File that holds the password of --ydb-user."`
	Token        string `name:"ydb-token" env:"SQSGATE_YDB_TOKEN" placeholder:"TOKEN" help:"Access token for the Topic API. Visible in the process list: better the variable or --ydb-token-file."`
	TokenFile    string `name:"ydb-token-file" type:"path" placeholder:"FILE" help:"File that holds the access token; read again when it changes."`
	CAFile       string `name:"ydb-ca-file" type:"path" placeholder:"FILE" help:"PEM certificates to trust for grpcs://."`
}

// partitions is a place to read the partitions of queues from.
type partitions interface {
	Source(queue string) series.Source
	Close()
}

// connect returns nil where no place is named.
func (f *topicFlags) connect(ctx context.Context, remote bool, secure tlsFlags) (partitions, error) {
	if f.Topic == "" {
		if f.Admin == "" {
			return nil, nil
		}
		clientTLS, err := secure.clientTLS()
		if err != nil {
			return nil, err
		}
		return admin.Connect(ctx, admin.Options{URL: f.Admin, AllowRemote: remote, TokenFile: f.AdminToken, TLS: clientTLS})
	}
	o := topic.Options{
		Connection: ydb.Options{
			DSN: f.Topic, User: f.User, Password: f.Password, Token: f.Token, TokenFile: f.TokenFile, CAFile: f.CAFile,
		},
		AllowRemote: remote, Root: f.Root, Consumer: f.Consumer,
	}
	if f.PasswordFile != "" {
		if f.Password != "" {
			return nil, errors.New("give either --ydb-password or --ydb-password-file")
		}
		raw, err := os.ReadFile(f.PasswordFile)
		if err != nil {
			return nil, fmt.Errorf("--ydb-password-file: %w", err)
		}
		o.Connection.Password = strings.TrimRight(string(raw), "\r\n")
	}
	return topic.Connect(ctx, o)
}
