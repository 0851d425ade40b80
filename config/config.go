package config

import "time"

//go:generate go test . -run ^TestReference$ -update

// Config is everything that can be set. The parts are separate because
// `sqsgate topicd` takes only the first two.
type Config struct {
	Process
	Topicd
	Gateway
}

// Process holds the settings of every long-running command.
type Process struct {
	File      string `name:"config" placeholder:"FILE" yaml:"-" help:"YAML file with settings."`
	LogLevel  string `name:"log-level" form:"choice" default:"info" enum:"debug,info,warn,error" help:"Least level that is logged: ${enum}. debug has one line a request."`
	LogFormat string `name:"log-format" form:"choice" default:"text" enum:"text,json" help:"Form of the log on standard error: ${enum}."`
	ReadyFile string `name:"ready-file" placeholder:"FILE" help:"File that receives the listening addresses as JSON once everything serves; removed at the stop."`
}

// Topicd holds the settings of the embedded topic server. `sqsgate serve --ydb`
// uses none of them.
type Topicd struct {
	TopicListen    string `name:"topic-listen" form:"address" default:"127.0.0.1:2136" placeholder:"HOST:PORT" help:"Address of the embedded server's Topic API (gRPC). Port 0 picks a free one."`
	TopicAdvertise string `name:"topic-advertise" placeholder:"HOST:PORT" help:"Address that discovery tells Topic API clients. Default: the one the client has called."`
	DataDir        string `name:"data-dir" default:"./sqsgate-data" placeholder:"DIR" help:"Directory of the embedded server's store. One process at a time."`
	Database       string `name:"database" placeholder:"PATH" help:"Path of the database. Default /local, with --ydb the one of its address."`
	TLSCert        string `name:"tls-cert" placeholder:"FILE" help:"PEM certificate chain of the embedded server's Topic API. Default: no TLS."`
	TLSKey         string `name:"tls-key" placeholder:"FILE" help:"PEM private key of --tls-cert."`

	Topics Topics `embed:"" prefix:"topicd-" yaml:"topicd"`
}

// Topics says how the embedded topic server treats its clients.
type Topics struct {
	WriteQuota string      `name:"write-quota" form:"choice" placeholder:"off|enforce" help:"Whether writes above a partition's write speed are delayed, as on a cluster: off, enforce. Default: off in serve without --topicd-profile, otherwise enforce."`
	Profile    string      `name:"profile" form:"choice" placeholder:"PROFILE" help:"Kind of cluster that the embedded server imitates, with its limits and quotas: strict, cloud, serverless, 24.4, 25.1, 25.3, 26.1. Default: the features of 26.1 without its quotas, and every finished message is freed."`
	User       string      `name:"user" help:"The one user of the Topic API. Default: everybody is anonymous."`
	Password   Secret      `name:"password" placeholder:"PASSWORD" help:"Password of --topicd-user. Visible in the process list: better the variable."`
	Limits     TopicLimits `embed:"" prefix:"limits-" yaml:"limits"`
	StateRoot  string      `name:"state-root" default:"sqsgate" placeholder:"PATH" help:"The --state-root of gateways that use this server from elsewhere: on a full disk their topics there are written longer than others, so that messages can be received and deleted. In serve it is --state-root."`
}

// EnforcesWriteQuota reports whether the server of a resolved configuration delays writes.
func (t Topics) EnforcesWriteQuota() bool {
	return t.WriteQuota == WriteQuotaEnforce || t.WriteQuota == "" && t.Profile != ""
}

// Values of Topics.WriteQuota.
const (
	WriteQuotaOff     = "off"
	WriteQuotaEnforce = "enforce"
)

// Gateway holds the settings of `sqsgate serve` beside those of the embedded
// server.
type Gateway struct {
	Listen         string `name:"listen" form:"address" default:"127.0.0.1:9324" placeholder:"HOST:PORT" help:"Address of the SQS API (HTTP). Port 0 picks a free one."`
	AdminListen    string `name:"admin-listen" form:"address" default:"127.0.0.1:9325" placeholder:"HOST:PORT" help:"Address of metrics and health (HTTP). Port 0 picks a free one. Not for the public."`
	AdminToken     Secret `name:"admin-token" placeholder:"TOKEN" help:"What the admin port asks for, but on /healthz and /readyz: Authorization: Bearer TOKEN. At least 16 visible characters. Default: nothing. Visible in the process list: better the variable or --admin-token-file."`
	AdminTokenFile string `name:"admin-token-file" placeholder:"FILE" help:"File that holds the admin token."`
	AdminProfiles  bool   `name:"admin-profiles" help:"Serve /debug/pprof/ on the admin port. Profiles show what the process is doing, not its settings. Beyond the loopback they need an admin token."`
	TrustedProxies List   `name:"trusted-proxies" placeholder:"ADDRESS,..." help:"Addresses, or networks such as 10.0.0.0/8, of proxies before the SQS port: X-Forwarded-Host and X-Forwarded-Proto are believed, no limit per address holds, and chunked requests keep their connection. Default: none; the X-Forwarded headers of the loopback are believed."`
	PublicURL      string `name:"public-url" placeholder:"URL" help:"Start of the queue URLs that are handed out. Default: the scheme and the Host header of the request, or what a trusted proxy says."`
	Region         string `name:"region" default:"us-east-1" help:"AWS region in ARNs."`
	Account        string `name:"account" default:"000000000000" help:"AWS account in ARNs and queue URLs, 12 digits."`
	StrictARNs     bool   `name:"strict-arns" help:"Reject dead-letter and move task ARNs whose region is not --region. By default the region that the request is signed for is accepted too, as are the ARNs of ElasticMQ and Yandex Message Queue."`

	QueueRoot string `name:"queue-root" placeholder:"PATH" help:"Directory of the queues' topics, relative to the database. Default: the database itself."`
	StateRoot string `name:"state-root" default:"sqsgate" placeholder:"PATH" help:"Directory of the gateway's own topics, relative to the database. All gateways of a database share one."`
	Consumer  string `name:"consumer" placeholder:"NAME" help:"Consumer that makes a topic a queue. Default: ydb-sqs-consumer, with --ydb sqsgate, since YDB calls its own consumers by the former name."`

	ChangeSettingsFrom string `name:"change-settings-from" placeholder:"QUEUE-ROOT@CONSUMER" help:"Replace the queue root and consumer that are recorded in the state root, if they are these, with --queue-root and --consumer. Existing queues keep their topics and consumers and are renamed accordingly."`

	YDB             string `name:"ydb" placeholder:"ADDRESS" help:"Cluster that keeps the topics, grpc[s]://host:port/database or grpc[s]://host:port/?database=/path. Default: the embedded server."`
	YDBUser         string `name:"ydb-user" help:"User for the cluster; the password may be empty. Without any credentials setting the YDB_* variables of YDB's SDKs apply, and without those access is anonymous."`
	YDBPassword     Secret `name:"ydb-password" placeholder:"PASSWORD" help:"Password of --ydb-user. Visible in the process list: better the variable or --ydb-password-file."`
	YDBPasswordFile string `name:"ydb-password-file" placeholder:"FILE" help:"File that holds the password of --ydb-user."`
	YDBToken        Secret `name:"ydb-token" placeholder:"TOKEN" help:"Access token for the cluster. Visible in the process list: better the variable or --ydb-token-file."`
	YDBTokenFile    string `name:"ydb-token-file" placeholder:"FILE" help:"File that holds the access token; read again when it changes."`
	YDBCAFile       string `name:"ydb-ca-file" placeholder:"FILE" help:"PEM certificates to trust for grpcs://."`

	YDBSAKeyFile           string `name:"ydb-sa-key-file" placeholder:"FILE" help:"Authorized key of a Yandex Cloud service account, in JSON."`
	YDBSAKey               Secret `name:"ydb-sa-key" placeholder:"JSON" help:"The content of such a key. Visible in the process list: prefer the variable or --ydb-sa-key-file."`
	YDBIAMEndpoint         string `name:"ydb-iam-endpoint" placeholder:"HOST:PORT" help:"IAM service that exchanges the service account key for tokens. Default: the endpoint in the key, or iam.api.cloud.yandex.net:443."`
	YDBMetadataCredentials bool   `name:"ydb-metadata-credentials" help:"Use the service account of this virtual machine, with tokens from the cloud's metadata service."`
	YDBMetadataURL         string `name:"ydb-metadata-url" placeholder:"URL" help:"Token URL for --ydb-metadata-credentials. Default: that of Yandex Cloud's metadata service."`
	YDBOAuth2KeyFile       string `name:"ydb-oauth2-key-file" placeholder:"FILE" help:"Configuration of an OAuth 2.0 token exchange, in the JSON format of YDB's SDKs."`
	YDBClientCertFile      string `name:"ydb-client-cert-file" placeholder:"FILE" help:"PEM client certificate for grpcs://; read again for every new connection."`
	YDBClientKeyFile       string `name:"ydb-client-key-file" placeholder:"FILE" help:"PEM private key of --ydb-client-cert-file."`
	YDBBalancer            string `name:"ydb-balancer" placeholder:"POLICY" help:"Nodes to use: random (any discovered node), nearest-dc (prefer the nearest data center) or single (only the address in --ydb, for a port forward or a mapped container port). Default: random."`

	TopicRetention  time.Duration  `name:"topic-retention" placeholder:"DURATION" help:"Retention of new topics beyond what the queue needs. Default 24h on a cluster, 1h embedded."`
	RequestTimeout  time.Duration  `name:"request-timeout" default:"10s" help:"Longest work for one request, not counting the wait of a long poll. Then ServiceUnavailable is answered."`
	StopDelay       *time.Duration `name:"stop-delay" placeholder:"DURATION" help:"Time between a signal and the stop, while /readyz fails, requests are served, and answers close their connections. Set it to what a load balancer needs to notice. At most 10m. Default 1s; 7s where this is one of several gateways: a balancer that looks every 2s and believes the third failure notices."`
	RefreshInterval time.Duration  `name:"refresh-interval" default:"10s" help:"Time between two looks for topics that others have made or changed."`
	QueueIdle       time.Duration  `name:"queue-idle" default:"10m" help:"Time without a request after which a queue is closed in memory, unless messages are in flight or polls wait. The next request opens it again; reading its counts usually does not. 0: never, else at least 1m and twice request-timeout."`
	BodyCacheBytes  Bytes          `name:"body-cache-bytes" default:"128MiB" help:"Memory for message bodies that wait; more are read again when needed."`

	AWSCooldowns     bool `name:"aws-cooldowns" help:"Refuse a second PurgeQueue of a queue, and CreateQueue with the name of a deleted one, for 60 seconds, as AWS does."`
	AutoCreateQueues bool `name:"auto-create-queues" help:"Make a queue that SendMessage, ReceiveMessage or GetQueueUrl name and that is not there."`

	AutoCreateConsumer bool `name:"auto-create-consumer" help:"Make the consumer of a queue that is asked for by name and whose topic is there without it."`

	Queues Queues `name:"queues" yaml:"only" hidden:"" help:"Queues to make, or bring up to date, at the start; see below."`

	Codecs map[int32]string `name:"codecs" placeholder:"NUMBER=NAME" help:"Names that BodyEncoding shows for custom codecs of the Topic API, e.g. 10010=brotli."`

	Peer    Peer    `embed:"" prefix:"peer-" yaml:"peer"`
	CORS    CORS    `embed:"" prefix:"cors-" yaml:"cors"`
	Receive Receive `embed:"" prefix:"receive-" yaml:"receive"`

	FIFO    FIFO    `embed:"" prefix:"fifo-" yaml:"fifo"`
	Limits  Limits  `embed:"" prefix:"limits-" yaml:"limits"`
	Metrics Metrics `embed:"" prefix:"metrics-" yaml:"metrics"`
	OTLP    OTLP    `embed:"" prefix:"otlp-" yaml:"otlp"`
	Auth    Auth    `embed:"" prefix:"auth-" yaml:"auth"`

	SQSTLS   SQSTLS   `embed:"" prefix:"sqs-tls-" yaml:"sqs_tls"`
	AdminTLS AdminTLS `embed:"" prefix:"admin-tls-" yaml:"admin_tls"`
	AuditLog string   `name:"audit-log" placeholder:"FILE" help:"File that receives a JSON line for each administrative change and each denial, or - for standard output. Reopened on SIGHUP. Default: no audit log."`
}

// CORS says which web pages may use the SQS port.
type CORS struct {
	Origins List `name:"origins" placeholder:"ORIGIN,..." help:"Origins of web pages whose scripts may use the SQS port, such as https://app.example.com; * for all. Default: none, and without signatures requests of web pages are refused."`
}

// Receive says what is received of large messages.
type Receive struct {
	MaxAnswerBytes Bytes  `name:"max-answer-bytes" default:"16MiB" help:"Most that the messages of one ReceiveMessage have together, as they are returned: base64 of compressed and binary bodies, characters escaped. 8MiB to 64MiB."`
	Oversize       string `name:"oversize" form:"choice" default:"dead_letter" help:"What becomes of a message of a Topic API writer that has more: dead_letter moves it as the RedrivePolicy says, and skips it where there is none; skip deletes it from the queue. Its topic keeps it."`
}

// Values of Receive.Oversize.
const (
	OversizeDeadLetter = "dead_letter"
	OversizeSkip       = "skip"
)

// FIFO holds the limits of FIFO queues.
type FIFO struct {
	MessagesPerSecondPerPartition int           `name:"messages-per-second-per-partition" default:"1000" help:"Messages a second that one partition of a FIFO queue takes; bursts of the same size."`
	ThrottleWait                  time.Duration `name:"throttle-wait" default:"200ms" help:"How long a send above that rate waits before RequestThrottled is answered."`
}

// Auth configures the authentication of callers.
type Auth struct {
	Mode         string `name:"mode" form:"choice" placeholder:"none|sigv4" help:"Check of the callers' signatures: none, or sigv4 with the keys of auth.keys and --auth-keys-file. Default: none, which has to be said where there are keys."`
	StrictRegion bool   `name:"strict-region" help:"Refuse requests that are signed for another region than --region."`
	Keys         Keys   `name:"keys" yaml:"only" hidden:"" help:"Access keys of the callers; see below."`
	KeysFile     string `name:"keys-file" placeholder:"FILE" help:"File with access keys in addition to auth.keys, reloaded when it changes. Manage it with sqsgate keys."`
}

// Embedded says whether the topics live in this process.
func (g Gateway) Embedded() bool { return g.YDB == "" }
