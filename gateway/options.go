package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/homes"
	"sqsgate/gateway/movetask"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/audit"
	"sqsgate/internal/tracing"
	"sqsgate/partition"
)

// Options of a Server. Catalog, Consumer and Pool are required.
type Options struct {
	Catalog  *catalog.Catalog
	Consumer *consumer.Consumer
	Pool     *partition.Pool
	// Homes are the gateways that serve queues, where this is one of several; nil = it is alone.
	Homes *homes.Homes
	// Auth verifies signatures, which decide about the rights of a request; nil allows
	// every request everything.
	Auth *sigv4.Verifier
	// KeyLimits are those of access keys, by their ids.
	KeyLimits map[string]KeyLimits
	// Encodings names the codecs of message bodies.
	Encodings codec.Encodings

	// MoveTasks runs the tasks of StartMessageMoveTask; without it that action and
	// its two sisters answer UnsupportedOperation.
	MoveTasks *movetask.Runner

	// Database is the absolute path of the database; default "/local".
	Database string
	// QueueRoot is the directory of the queues' topics below the database, and
	// DefaultConsumer their consumer, as the catalogue has them: both are needed
	// to read native queue URLs only. Defaults "" and "ydb-sqs-consumer".
	QueueRoot       string
	DefaultConsumer string

	// Region and Account are those of ARNs and queue URLs. Defaults "us-east-1"
	// and "000000000000".
	Region  string
	Account string
	// StrictARNs rejects ARNs of any other region. Without it, the region that a request is signed
	// for is accepted too, and so are the ARNs of ElasticMQ and Yandex Message Queue.
	StrictARNs bool
	// PublicURL is the front of queue URLs, "https://sqs.example.org"; by default
	// it comes from each request's Host, or what its X-Forwarded headers say where they
	// are believed.
	PublicURL string
	// Forwarders are the addresses whose X-Forwarded headers are believed; nil = none.
	Forwarders []netip.Prefix

	// Origins are those of the web pages whose scripts may use the server, such as
	// https://app.example.com, or * for all; nil = none.
	Origins []string

	// RequestTimeout bounds the work of a request, beside the wait of a long
	// poll; default 20 s.
	RequestTimeout time.Duration
	// PurgeCooldown is how long after a PurgeQueue the next one of the same queue
	// is refused, and DeleteCooldown how long after a DeleteQueue its name cannot
	// be created again. AWS has 60 s for both; 0 = none. Of several
	// gateways the home of a queue counts its purges.
	PurgeCooldown  time.Duration
	DeleteCooldown time.Duration
	// AutoCreateQueues makes the queue that SendMessage, its batch, ReceiveMessage
	// or GetQueueUrl name when it is not there, and its name can be a queue's.
	AutoCreateQueues bool
	// MaxInFlight bounds the requests at work, waiting long polls included;
	// default 20,000. More are answered with ServiceUnavailable.
	MaxInFlight int
	// MaxInFlightBytes bounds the memory of requests' bodies, those that are being read
	// included; default 256 MiB.
	MaxInFlightBytes int64
	// MaxAnswerBytes bounds the memory of large answers that are being written;
	// default 256 MiB. Above it messages are not received.
	MaxAnswerBytes int64

	// Healthy reports whether the rest of the process can serve requests. It decides the response
	// of the health paths, together with Server.Ready; nil means always.
	Healthy func(context.Context) bool

	// Audit receives administrative changes and denials; nil discards them.
	Audit *audit.Log
	// Tracer receives a trace of each request; nil turns tracing off.
	Tracer *tracing.Tracer
	// Logger; nil discards.
	Logger *slog.Logger
	// Registerer of the metrics; nil keeps them unregistered.
	Registerer prometheus.Registerer
	// Now is the clock of cooldowns and durations; default time.Now.
	Now func() time.Time
}

func (o Options) withDefaults() Options {
	o.Database = cmp.Or(o.Database, "/local")
	o.DefaultConsumer = cmp.Or(o.DefaultConsumer, api.DefaultConsumer)
	o.Region = cmp.Or(o.Region, api.DefaultRegion)
	o.Account = cmp.Or(o.Account, api.DefaultAccount)
	o.QueueRoot = strings.Trim(o.QueueRoot, "/")
	o.PublicURL = strings.TrimRight(o.PublicURL, "/")
	o.RequestTimeout = cmp.Or(o.RequestTimeout, 20*time.Second)
	o.MaxInFlight = cmp.Or(o.MaxInFlight, 20000)
	o.MaxInFlightBytes = cmp.Or(o.MaxInFlightBytes, 256<<20)
	o.MaxAnswerBytes = cmp.Or(o.MaxAnswerBytes, 256<<20)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	return o
}

func (o Options) validate() error {
	if o.Catalog == nil || o.Consumer == nil || o.Pool == nil {
		return errors.New("gateway: catalog, consumer and pool are required")
	}
	if !strings.HasPrefix(o.Database, "/") {
		return fmt.Errorf("gateway: database %q is not an absolute path", o.Database)
	}
	if !isAccount(o.Account) {
		return fmt.Errorf("gateway: account %q is not 12 digits", o.Account)
	}
	if o.PublicURL != "" {
		u, err := url.Parse(o.PublicURL)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "" || u.Fragment != "" {
			return fmt.Errorf("gateway: public URL %q is not http[s]://host[:port][/path]", o.PublicURL)
		}
	}
	if o.RequestTimeout < 0 || o.PurgeCooldown < 0 || o.DeleteCooldown < 0 || o.MaxInFlight < 0 || o.MaxAnswerBytes < 0 || o.MaxInFlightBytes < maxBody {
		return fmt.Errorf("gateway: a timeout or limit is out of range (in-flight bytes are at least %d)", maxBody)
	}
	return nil
}
