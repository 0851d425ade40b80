package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v3"

	"sqsgate/internal/certs/testca"
)

// Every metric and label in the dashboard and the alert rules is one that a gateway registers.
func TestMonitoringNamesExistingMetrics(t *testing.T) {
	t.Parallel()
	metrics := allMetrics(t)
	metrics["up"] = metricDesc{}

	metricPattern := regexp.MustCompile(`\b(?:(?:sqsgate|process|go)_\w+|up\b)`)
	labelPattern := regexp.MustCompile(`(\w+)(?:=|!=|=~|!~)"|\b(?:by|on) \(([^)]*)\)`)
	quoted := regexp.MustCompile(`"[^"]*"`)
	for _, query := range slices.Concat(dashboardQueries(t), alertQueries(t)) {
		query = quoted.ReplaceAllString(query, `""`)
		names := metricPattern.FindAllString(query, -1)
		if len(names) == 0 {
			t.Errorf("no metric in %s", query)
		}
		known := []string{"namespace", "job", "instance", "le"}
		for _, name := range names {
			metric, ok := metrics[strings.TrimSuffix(name, "_bucket")]
			if !ok {
				t.Errorf("unknown metric %s in %s", name, query)
			}
			known = append(known, metric.labels...)
		}
		for _, match := range labelPattern.FindAllStringSubmatch(query, -1) {
			for label := range strings.SplitSeq(match[1]+match[2], ", ") {
				if !slices.Contains(known, label) {
					t.Errorf("unknown label %s in %s", label, query)
				}
			}
		}
	}
}

// Grafana computes a rate over at least four times the query's minimum interval, which is 15 s by default.
// Prometheus scrapes once a minute by default, so that window would hold one sample and yield no rate.
func TestDashboardRatesSpanSeveralScrapes(t *testing.T) {
	t.Parallel()
	for _, target := range dashboardTargets(t) {
		if strings.Contains(target.Expr, "$__rate_interval") && target.Interval != "1m" {
			t.Errorf("the minimum interval is %q, want 1m: %s", target.Interval, target.Expr)
		}
	}
}

// The tests of the manual check that these sections exist.
func TestEveryAlertNamesItsRunbook(t *testing.T) {
	t.Parallel()
	section := regexp.MustCompile(`^docs/[\w-]+\.md#[\w-]+$`)
	for _, rule := range alertRules(t) {
		if rule.Record == "" && !section.MatchString(rule.Annotations.Runbook) {
			t.Errorf("%s names no section of the manual", rule.Alert)
		}
	}
}

// metricDesc describes a registered metric.
type metricDesc struct {
	help   string
	labels []string
}

// allMetrics returns by name the metrics of a server with the given flags, and of a gateway in front of it.
// Unlike a scrape, it includes metrics that have no sample yet.
func allMetrics(t *testing.T, flags ...string) map[string]metricDesc {
	t.Helper()
	dir := t.TempDir()
	cert, key := writeCertificate(t, dir)
	embedded := startProcess(t, append(flags, "--data-dir", filepath.Join(dir, "data"), "--sqs-tls-cert", cert, "--sqs-tls-key", key)...)
	member := startProcess(t, "--ydb", "grpc://"+embedded.topic.Addr().String()+"/local", "--state-root", "other", "--peer-listen", "127.0.0.1:0")
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		embedded.reg.Describe(descs)
		member.reg.Describe(descs)
	}()
	pattern := regexp.MustCompile(`fqName: "(\w+)", help: "(.*?)", .*constLabels: \{([^}]*)\}, variableLabels: \{([^}]*)\}`)
	label := regexp.MustCompile(`(\w+)(?:="[^"]*")?`)
	metrics := make(map[string]metricDesc)
	for desc := range descs {
		match := pattern.FindStringSubmatch(desc.String())
		if match == nil {
			t.Errorf("cannot parse %s", desc)
			continue
		}
		m := metricDesc{help: match[2]}
		for _, found := range label.FindAllStringSubmatch(match[3]+","+match[4], -1) {
			m.labels = append(m.labels, found[1])
		}
		metrics[match[1]] = m
	}
	return metrics
}

func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	for _, target := range dashboardTargets(t) {
		queries = append(queries, target.Expr)
	}
	return queries
}

// dashboardTarget is a query of a panel, with its minimum interval.
type dashboardTarget struct{ Expr, Interval string }

func dashboardTargets(t *testing.T) (targets []dashboardTarget) {
	t.Helper()
	var dashboard struct {
		Panels []struct{ Targets []dashboardTarget }
	}
	readMonitoringFile(t, "dashboard.json", json.Unmarshal, &dashboard)

	for _, panel := range dashboard.Panels {
		targets = append(targets, panel.Targets...)
	}
	if len(targets) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return targets
}

func alertQueries(t *testing.T) (queries []string) {
	t.Helper()
	for _, rule := range alertRules(t) {
		queries = append(queries, rule.Expr)
	}
	return queries
}

type alertRule struct {
	Alert, Record, Expr string
	Annotations         struct{ Runbook string }
}

func alertRules(t *testing.T) (rules []alertRule) {
	t.Helper()
	var alerts struct {
		Groups []struct{ Rules []alertRule }
	}
	readMonitoringFile(t, "alerts.yaml", yaml.Unmarshal, &alerts)
	for _, group := range alerts.Groups {
		rules = append(rules, group.Rules...)
	}
	if len(rules) == 0 {
		t.Fatal("there are no alert rules")
	}
	return rules
}

func readMonitoringFile(t *testing.T, name string, unmarshal func([]byte, any) error, into any) {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join("..", "..", "deploy", "monitoring", name))
	if err != nil {
		t.Fatal(err)
	}
	if err := unmarshal(raw, into); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

func writeCertificate(t *testing.T, dir string) (cert, key string) {
	t.Helper()
	cert, key = filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")
	if err := testca.New().Issue("server").Write(cert, key); err != nil {
		t.Fatal(err)
	}
	return cert, key
}

// startProcess runs the parts of serve on free ports until the test ends.
func startProcess(t *testing.T, flags ...string) *gatewayProcess {
	t.Helper()
	p := &gatewayProcess{cfg: served(t, flags...), log: slog.New(slog.DiscardHandler), reg: prometheus.NewRegistry(), failed: make(chan error, 6)}
	t.Cleanup(func() {
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
	for _, step := range []func(context.Context) error{p.loadSecurity, p.listen, p.startTracing, p.connect, p.assemble, p.watchFiles, p.serve, p.awaitCatalog} {
		if err := step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return p
}
