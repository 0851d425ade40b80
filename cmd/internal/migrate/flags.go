package migrate

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"

	"sqsgate/internal/human"
)

// Flags is the command line that `sqsgate import` and sqsimport share. The names differ from those
// of the server's settings, so that its SQSGATE_* variables do not apply.
type Flags struct {
	Source      string `arg:"" help:"ElasticMQ .conf file, GoAWS .yaml file, or the URL of an SQS endpoint."`
	Environment string `placeholder:"NAME" help:"Section of a GoAWS file to import. Default: the only one, or Local."`

	Prefix      string `placeholder:"TEXT" help:"Import only the endpoint's queues and topics whose names start with this text."`
	FromRegion  string `placeholder:"REGION" help:"Region of the source's queues and topics. Default: the one in an AWS URL, the AWS configuration, or us-east-1."`
	FromProfile string `placeholder:"NAME" help:"AWS profile with the source's credentials. Default: the usual AWS variables and files."`
	Partial     bool   `help:"Succeed even if the credentials may not read all of the source's queues, topics and their settings."`

	Messages  bool   `help:"Create the endpoint's queues at --to and move their messages there. Each message is deleted at the source once it is stored."`
	To        string `placeholder:"URL" default:"http://127.0.0.1:9324" help:"SQS endpoint that receives the messages. Default: ${default}."`
	ToProfile string `placeholder:"NAME" help:"AWS profile with the credentials for --to. Default: none, for a server without authentication."`

	AllowReordering bool `help:"Move messages into a FIFO queue that has had other messages, although the order of its groups may then be wrong."`
	AllowInMemory   bool `help:"Move messages to a server that runs with --in-memory, and so loses them when it stops."`
}

// IsEndpoint reports whether the source is a running endpoint rather than a file.
func (f *Flags) IsEndpoint() bool {
	return strings.HasPrefix(f.Source, "http://") || strings.HasPrefix(f.Source, "https://")
}

// Validate is called by the command line parser. It also adds the scheme to addresses that lack one.
func (f *Flags) Validate() error {
	if isHostPort(f.Source) {
		f.Source = human.HTTPURL(f.Source, false)
	}
	f.To = human.HTTPURL(f.To, false)

	if _, err := url.Parse(f.To); err != nil && f.Messages {
		return fmt.Errorf("--to: %w", err)
	}
	if !f.IsEndpoint() && (f.Messages || f.Prefix != "") {
		return errors.New("--messages and --prefix need the http:// or https:// URL of a running endpoint as the source")
	}
	return nil
}

// isHostPort reports whether a source has the form HOST:PORT, and no file has that name.
func isHostPort(source string) bool {
	_, err := os.Lstat(source)
	return errors.Is(err, os.ErrNotExist) && regexp.MustCompile(`^[^/]*:\d+/?$`).MatchString(source)
}
