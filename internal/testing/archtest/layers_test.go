package archtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// layer lists what the packages below a folder may import from this module. The longest matching folder
// applies.
type layer struct {
	folder string
	may    []string // folders, including the packages below them
	is     string   // reported when the rule is broken
}

// The order follows docs/architecture.md. Imports point down, or sideways to a leaf, never up.
var layers = []layer{
	{"cmd/sqsgate", []string{"cmd/sqsgate/internal", "cmd/internal", "config", "gateway", "consumer", "partition", "codec", "cluster", "members", "peers", "topicd", "internal"}, "the commands: they join all parts"},
	{"cmd/sqsgate/internal/client", []string{"config", "gateway/admin", "gateway/api", "gateway/catalog", "internal/certs", "internal/human", "internal/retry", "internal/textfile"}, "a client of the admin API"},
	{"cmd/sqsgate/internal/asynclog", nil, "a leaf"},
	{"cmd/sqsgate/internal/tuning", nil, "a leaf"},
	{"cmd/sqsimport", []string{"gateway/api", "cmd/internal/migrate", "internal/definition", "internal/human", "internal/retry"}, "a client of two SQS endpoints"},
	{"cmd/sqsload", []string{"cmd/sqsload", "codec", "topicclient", "internal/certs", "internal/human", "internal/retry", "internal/certs/testca", "internal/textfile", "internal/uplot", "internal/version", "internal/ydb"}, "a client of any SQS and Topic API server"},

	{"gateway", []string{"gateway", "consumer", "partition", "codec", "members", "peers", "internal"}, "the SQS API; it is given its settings as Options, and the topic server as stubs"},
	{"gateway/broker", []string{"gateway/api", "gateway/catalog", "gateway/broker/forward", "gateway/broker/homes", "gateway/operator", "gateway/sns", "gateway/traffic", "gateway/sns", "consumer", "partition", "codec", "internal"}, "the queue operations that all APIs share"},
	{"gateway/pending", []string{"gateway/api", "gateway/catalog", "gateway/sns", "internal"}, "the declarations that requests must not overtake; it only reads the catalog"},
	{"gateway/overview", []string{"gateway/admin", "gateway/api", "gateway/catalog", "gateway/broker/forward", "gateway/broker", "gateway/operator", "gateway/sns", "gateway/traffic", "gateway/broker/movetask", "consumer", "partition", "codec", "internal"}, "the operator's view of the queues; it reaches them through the broker"},
	{"gateway/auth", []string{"gateway/api", "gateway/catalog", "gateway/broker", "gateway/auth/policy", "gateway/sns", "internal/connlimit", "gateway/auth/sigv4", "gateway/sns", "internal"}, "access control; it only reads the catalog"},
	{"gateway/declare", []string{"gateway/api", "gateway/auth", "gateway/catalog", "gateway/apierr", "gateway/broker", "gateway/pending", "gateway/sns/topics", "gateway/sns", "internal"}, "applies the queues and SNS topics of the configuration; it knows no request"},
	{"gateway/sns/handler", []string{"gateway/api", "gateway/auth", "gateway/catalog", "gateway/apierr", "gateway/broker", "gateway/pending", "gateway/request", "gateway/sns", "gateway/sns", "consumer", "codec", "internal"}, "the SNS actions; the server decodes their requests"},
	{"gateway/request", []string{"gateway/api", "gateway/auth", "gateway/apierr", "gateway/broker", "gateway/operator", "gateway/pending", "gateway/traffic", "gateway/wire", "consumer", "partition", "codec", "internal"}, "the state of one request, which the SQS and SNS actions share"},
	{"gateway/apierr", []string{"gateway/api", "gateway/catalog", "gateway/broker", "gateway/auth/sigv4", "gateway/sns", "gateway/wire", "consumer", "internal/ydb"}, "the tables of the errors that clients see"},
	{"gateway/depth", []string{"gateway/catalog", "gateway/broker", "gateway/traffic", "consumer"}, "the metrics of each queue; it reads them through the broker"},
	{"gateway/catalog/internal/admission", []string{"gateway/catalog/internal/appender", "gateway/catalog/internal/replica", "gateway/catalog/internal/scheme", "consumer/journal", "internal/format", "internal/repeats", "internal/retry", "internal/ydb"}, "the check of a gateway's settings against the catalog's log; it changes no queue"},
	{"gateway/catalog/internal/replica", []string{"gateway/api", "gateway/catalog/internal/appender", "gateway/catalog/internal/scheme", "consumer", "codec", "internal/clock", "internal/format", "internal/repeats", "internal/restores", "internal/retry", "gateway/sns/entry", "internal/ydb"}, "the catalog's replicated log; it knows none of its clients"},
	{"gateway/catalog/internal/appender", []string{"codec", "internal/repeats", "internal/retry", "internal/ydb"}, "the write session of the catalog's log; it knows no record"},
	{"gateway/catalog/internal/scheme", []string{"gateway/catalog/internal/keylock", "internal/retry", "internal/ydb"}, "the catalog's unary calls to YDB; it knows no queue"},
	{"gateway/catalog/internal/keylock", nil, "a leaf"},
	{"gateway/catalog/internal/consumers", nil, "a leaf"},
	{"consumer", []string{"consumer", "partition", "codec", "internal"}, "the consumer; the gateway calls it, never the other way"},
	{"consumer/internal/bodies", []string{"internal/ydb"}, "the cache of messages; it reads nothing, and knows no lease"},
	{"consumer/internal/commit", []string{"consumer/internal/topology", "internal/retry", "internal/ydb"}, "the committer; it knows offsets and the topology, but no owner"},
	{"consumer/internal/fetch", []string{"consumer/internal/bodies", "internal/clock", "internal/retry", "internal/ydb"}, "the reads at arbitrary offsets; it knows no queue"},
	{"consumer/internal/fairness", nil, "the pure measures of fair queuing"},
	{"consumer/internal/rotation", []string{"consumer/internal/fairness"}, "the order of a receive's partitions; it knows only their published states"},
	{"consumer/internal/receipt", nil, "the pure encoding of receipt handles"},
	{"consumer/internal/dedup", []string{"consumer/lease", "internal/clock"}, "the keys and the window of FIFO sends; it knows no owner, log or journal"},
	{"consumer/internal/topology", nil, "the pure description of a topic's partitions"},
	{"consumer/journal", []string{"consumer/lease", "internal"}, "the log of a queue's state"},
	{"consumer/lease", []string{"consumer/internal/fairness", "internal/format", "internal/restores"}, "the pure state machine of a partition"},
	{"partition", []string{"partition", "codec", "internal"}, "writing to the partitions of a topic"},
	{"cluster", []string{"members", "codec", "internal"}, "this process as one of several gateways"},
	{"members", []string{"internal/shard"}, "the pure view of the gateways"},
	{"peers", []string{"cluster/packed", "internal/repeats"}, "requests from gateway to gateway: bytes"},

	{"codec", []string{"codec"}, "records and bodies: a leaf, also for other programs"},
	{"internal/ydb", []string{"internal/human", "internal/ondemand", "internal/repeats", "internal/retry", "internal/textfile", "internal/ydb/turns"}, "the one way to the Topic API"},
	{"config/ydbsettings", []string{"config", "internal/ydb"}, "translates settings into the options of a connection"},
	{"cmd/internal/migrate", []string{"gateway/api", "internal/definition", "internal/human", "internal/native", "internal/textfile", "internal/yamlalias", "gateway/sns"}, "translates the configuration of other servers"},
	{"consumer/follow", []string{"codec"}, "what the consumer knows of a reader with its own positions"},
	{"consumer/groupid", []string{"codec"}, "the names of message groups"},
	{"gateway/sns/entry", nil, "a leaf"},
	{"partition/writes", nil, "what a gateway reports of its sends"},
	{"consumer/relay", []string{"codec"}, "what the consumer knows of a subscription"},
	{"gateway/sns/topics", []string{"gateway/api", "gateway/catalog", "gateway/broker/homes", "gateway/sns", "gateway/sns", "consumer", "partition", "codec", "internal"}, "the state and the delivery of SNS topics"},
	{"gateway/operator", []string{"consumer/lease", "internal/format"}, "the view of a message, and the table of actions on messages"},
	{"gateway/traffic", nil, "the counters of each queue's requests"},
	{"gateway/query", []string{"gateway/api"}, "the parameters of the Query protocol"},
	{"gateway/auth/policy", nil, "the pure evaluation of access policies"},
	{"gateway/sns", []string{"codec", "gateway/api", "gateway/auth/policy", "gateway/sns/filter", "gateway/sns/notification", "internal/native"}, "the pure rules of the SNS API"},
	{"gateway/sns/protocol", []string{"gateway/api", "gateway/query", "gateway/sns"}, "SNS requests and responses"},
	{"gateway/sns/declared", []string{"gateway/api", "gateway/sns"}, "the topics of a configuration file"},
	{"gateway/sns/filter", []string{"codec"}, "the pure filter policies of subscriptions"},
	{"gateway/sns/notification", []string{"codec", "gateway/sns/filter"}, "the pure conversion of publications into messages"},
	{"internal/tracing", []string{"internal/repeats"}, "exports traces"},
	{"gateway/console", []string{"gateway/admin", "gateway/api", "gateway/catalog", "gateway/sns", "gateway/operator", "consumer", "internal/audit", "internal/clock", "internal/human", "gateway/sns/topics", "internal/uplot", "partition/writes"}, "the web console; it is given the gateway as an interface"},
	{"internal/uplot", nil, "a leaf"},
	{"internal/audit", nil, "a leaf"},
	{"internal/certs", []string{"internal/textfile"}, "reads and reloads certificates"},
	{"internal/textfile", nil, "a leaf"},
	{"internal/yamlalias", nil, "a leaf"},
	{"internal/testing/testbody", nil, "a leaf"},
	{"internal/certs/testca", nil, "a leaf"},
	{"internal/testing/testcluster", []string{"config", "internal/ydb", "config/ydbsettings"}, "only for the cluster test"},
	{"internal/testing/testcheck", nil, "a leaf"},
	{"internal/testing/testenv", nil, "a leaf"},
	{"internal/testing/testgateway", []string{"codec", "gateway", "partition", "topicd", "internal/testing/testcheck", "internal/testing/testpipe", "internal/testing/testserver", "internal/testing/testsize"}, "only for the tests of the client libraries"},
	{"internal/testing/testpipe", nil, "a leaf"},
	{"internal/testing/testport", []string{"internal/testing/testcheck"}, "only for tests"},
	{"internal/testing/testfault", nil, "a leaf"},
	{"internal/testing/testserver", []string{"codec", "topicd", "internal/testing/testcheck", "internal/testing/testsize", "internal/ydb"}, "only for tests"},
	{"internal/testing/testsize", []string{"internal/testing/testcheck"}, "only for tests"},
	{"internal/format", nil, "a leaf"},
	{"internal/restores", nil, "a leaf"},
	{"internal/human", nil, "a leaf"},
	{"internal/definition", nil, "a leaf"},
	{"internal/native", nil, "a leaf"},
	{"internal/clock", nil, "a leaf"},
	{"internal/ondemand", nil, "a leaf"},
	{"internal/ydb/turns", nil, "a leaf"},
	{"cluster/packed", nil, "a leaf"},
	{"internal/repeats", nil, "a leaf"},
	{"internal/retry", []string{"internal/repeats"}, "backoffs and retry loops"},
	{"internal/shard", nil, "a leaf"},
	{"internal/version", nil, "a leaf"},
	{"internal/testing/archtest", nil, "only tests"},
	{"internal/tools/slowest", nil, "a tool for CI"},
	{"internal/tools/flaky", nil, "a tool for CI"},
	{"internal/tools/rename", nil, "a tool for whoever hosts the module"},

	{"topicd", []string{"topicd"}, "a server of its own, which shares no code with the gateway: they meet in the Topic API"},
	{"topicd/internal/coordination", nil, "the pure state machine of a coordination node"},
	{"topicd/internal/auth", nil, "the logins and tokens of the static user"},
	{"topicd/internal/ingress", nil, "the limits on the bytes of requests in flight; it knows no topic"},
	{"config", []string{"codec", "gateway/api", "internal/human", "internal/textfile", "internal/yamlalias", "gateway/sns"}, "settings are plain data; names and numbers come from where they are used"},
	{"worker", []string{"codec"}, "for programs that consume queues; no server package imports it"},
	{"publisher", nil, "for programs that send to queues; no server package imports it"},
	{"topicclient", []string{"codec", "gateway/api", "partition", "consumer/groupid", "internal/retry", "internal/ydb"}, "for programs that use the Topic API; no server package imports it"},
	{"e2e/libraries", nil, "only tests"},
	{"gateway/internal/suite", nil, "only tests"},
	{"e2e", nil, "only tests"},
	{"docs", nil, "only tests"},
}

// Tests are exempt, because they start the embedded server and call it.
func TestLayers(t *testing.T) {
	for _, breach := range breaches(tree(t)) {
		t.Error(breach)
	}
}

// The root internal folder holds only what the layers share. A package that is built on a layer
// belongs in the internal folder of that layer. The exception is the test gateway of the client
// libraries, whose tests cannot import from gateway/internal.
func TestSharedPackagesImportNoLayer(t *testing.T) {
	for _, s := range tree(t) {
		if s.test || !within(s.pkg, "internal") || s.pkg == "internal/testing/testgateway" {
			continue
		}
		for _, imported := range s.imports {
			for _, layer := range []string{"gateway", "consumer", "partition"} {
				if within(imported, module+"/"+layer) {
					t.Errorf("%s imports %s", s.path, imported)
				}
			}
		}
	}
}

// The rules detect violations.
func TestLayersBite(t *testing.T) {
	for _, bad := range []source{
		{path: "gateway/x.go", pkg: "gateway", imports: []string{module + "/topicd"}},
		{path: "gateway/wire/x.go", pkg: "gateway/wire", imports: []string{module + "/cmd/sqsgate"}},
		{path: "topicd/store/x.go", pkg: "topicd/store", imports: []string{module + "/codec"}},
		{path: "consumer/lease/x.go", pkg: "consumer/lease", imports: []string{module + "/consumer"}},
		{path: "worker/x.go", pkg: "worker", imports: []string{module + "/consumer"}},
		{path: "gateway/x.go", pkg: "gateway", imports: []string{module + "/worker"}},
		{path: "util/x.go", pkg: "util"},
	} {
		if got := breaches([]source{bad}); len(got) != 1 {
			t.Errorf("%s with %v: breaches %v, want one", bad.path, bad.imports, got)
		}
	}
}

func breaches(sources []source) (found []string) {
	for _, s := range sources {
		if s.test {
			continue
		}
		rule, ok := layerOf(s.pkg)
		if !ok {
			found = append(found, fmt.Sprintf("%s: package %s has no place in the layers", s.path, s.pkg))
			continue
		}
		for _, imported := range s.imports {
			own, ours := strings.CutPrefix(imported, module+"/")
			if ours && !slices.ContainsFunc(rule.may, func(p string) bool { return within(own, p) }) {
				found = append(found, fmt.Sprintf("%s imports %s. %s is %s. It may import %s.", s.path, own, rule.folder, rule.is, allowed(rule.may)))
			}
		}
	}
	return found
}

func allowed(may []string) string {
	if len(may) == 0 {
		return "nothing of this module"
	}
	return strings.Join(may, ", ")
}

func layerOf(pkg string) (best layer, ok bool) {
	for _, l := range layers {
		if within(pkg, l.folder) && (!ok || len(l.folder) > len(best.folder)) {
			best, ok = l, true
		}
	}
	return best, ok
}

// Some libraries may be imported only by certain packages.
func TestLibrariesInOnePlace(t *testing.T) {
	rules := []struct {
		library string
		places  []string
	}{
		{"github.com/ydb-platform/ydb-go-sdk", []string{"internal/ydb", "internal/testing/topictest", "cmd/sqsload/internal/topic", "topicclient", "e2e"}}, // the load test's clients are users of the SDK
		{"github.com/ydb-platform/ydb-go-yc", []string{"internal/ydb"}},
		{"github.com/fullstorydev/grpchan", []string{"internal/ydb"}},
		{"github.com/cockroachdb/pebble", []string{"topicd", "e2e", "internal/testing/testgateway", "internal/testing/testserver"}},
		{"github.com/aws", []string{"cmd/sqsload", "cmd/sqsimport", "e2e", "internal/testing/testgateway", "publisher", "worker"}},
		{"github.com/alecthomas/kong", []string{"config", "cmd", "internal/testing/testcluster"}},
		{"go.opentelemetry.io", []string{"internal/tracing"}},
		{"github.com/gorilla/mux", []string{"gateway"}},
		{"testing", []string{"internal/testing/topictest", "e2e", "internal/testing/testcheck", "internal/testing/testfault", "internal/testing/testgateway", "internal/testing/testport", "internal/testing/testserver", "internal/testing/testsize"}},
		{module + "/gateway/sns/handler", []string{"gateway"}}, // not for the other layers that may import gateway/sns
		{module + "/" + gatewayHarness, nil},                   // only for tests
		{"log", nil},                                           // use log/slog
		{"C", nil},                                             // builds without a C compiler
	}
	for _, s := range tree(t) {
		if s.test {
			continue
		}
		for _, imported := range s.imports {
			for _, r := range rules {
				if !within(imported, r.library) || imported == "log/slog" {
					continue
				}
				if !slices.ContainsFunc(r.places, func(p string) bool { return within(s.pkg, p) }) {
					t.Errorf("%s imports %s, which belongs in %v", s.path, imported, r.places)
				}
			}
		}
	}
}

// The pure core has no I/O, clock, goroutines or randomness, so it may import only packages without
// them. time is allowed for its types, and hash/maphash for hash tables: as with maps, its random seeds
// affect the layout but not the results.
func TestPureCore(t *testing.T) {
	allowed := []string{
		"bytes", "cmp", "container/heap", "crypto/md5", "encoding/binary", "errors", "fmt", "hash", "hash/crc32", "hash/maphash", "iter",
		"maps", "math", "math/big", "math/bits", "slices", "sort", "strconv", "strings", "time", module + "/internal/format",
		module + "/consumer/internal/fairness", module + "/internal/restores",
	}
	found := 0
	for _, s := range tree(t) {
		purePackage := slices.Contains([]string{"consumer/lease", "consumer/internal/fairness", "consumer/internal/topology", "internal/format", "internal/restores"}, s.pkg)
		pure := purePackage || s.path == "partition/map.go" || s.path == "partition/hash.go"
		if s.test || !pure {
			continue
		}
		found++
		for _, imported := range s.imports {
			if !slices.Contains(allowed, imported) {
				t.Errorf("%s imports %s", s.path, imported)
			}
		}
	}
	if found == 0 {
		t.Error("the pure core is not where this test looks for it")
	}
}

// The broker serves every API, so it must know nothing of their transport.
func TestBrokerHasNoHTTP(t *testing.T) {
	for _, s := range tree(t) {
		if s.pkg == "gateway/broker" && slices.ContainsFunc(s.imports, func(p string) bool { return within(p, "net/http") }) {
			t.Errorf("%s imports net/http", s.path)
		}
	}
}
