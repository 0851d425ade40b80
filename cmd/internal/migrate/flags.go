package migrate

import (
	"errors"
	"strings"
)

// Flags is the command line that `sqsgate import` and sqsimport share. The names differ from those
// of the server's settings, so that its SQSGATE_* variables do not apply.
type Flags struct {
	Source      string `arg:"" help:"ElasticMQ .conf file, GoAWS .yaml file, or the URL of an SQS endpoint."`
	Environment string `placeholder:"NAME" help:"Section of a GoAWS file to import. Default: the only one, or Local."`

	Prefix      string `placeholder:"TEXT" help:"Import only the endpoint's queues and topics whose names start with this text."`
	FromRegion  string `placeholder:"REGION" help:"Region of the source's queues and topics. Default: the one in an AWS URL, the AWS configuration, or us-east-1."`
	FromProfile string `placeholder:"NAME" help:"AWS profile with the source's credentials. Default: the usual AWS variables and files."`

	Messages  bool   `help:"Create the endpoint's queues at --to and move their messages there. Each message is deleted at the source once it is stored."`
	To        string `placeholder:"URL" default:"http://127.0.0.1:9324" help:"SQS endpoint that receives the messages. Default: ${default}."`
	ToProfile string `placeholder:"NAME" help:"AWS profile with the credentials for --to. Default: none, for a server without authentication."`
}

// IsEndpoint reports whether the source is a running endpoint rather than a file.
func (f *Flags) IsEndpoint() bool {
	return strings.HasPrefix(f.Source, "http://") || strings.HasPrefix(f.Source, "https://")
}

// Validate is called by the command line parser.
func (f *Flags) Validate() error {
	if !f.IsEndpoint() && (f.Messages || f.Prefix != "") {
		return errors.New("--messages and --prefix need the http:// or https:// URL of a running endpoint as the source")
	}
	return nil
}
