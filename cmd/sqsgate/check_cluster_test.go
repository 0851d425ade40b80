package main

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// startCluster serves a topic server on a loopback port, and returns its address for --ydb.
func startCluster(t *testing.T, o topicd.Options) (string, *testserver.Server) {
	t.Helper()
	server := testserver.Start(t, o)
	return "grpc://" + server.Listen() + "/local", server
}

// runOn runs a command against a cluster, and returns its exit status and all of its output.
func runOn(t *testing.T, cluster, command string, flags ...string) (status int, output string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	out := new(testcheck.Log)
	args := append([]string{command, "--ydb", cluster, "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0"}, flags...)
	status = run(ctx, args, nil, out, out)
	return status, out.String()
}

func TestWrongPasswordEndsTheCommandAndLocksNobodyOut(t *testing.T) {
	testsize.Slow(t)
	cluster, _ := startCluster(t, topicd.Options{Profile: topicd.ProfileNewest, User: "root", Password: "right"})
	for command, want := range map[string]int{"serve": exitLogin, "check": exitUsage} {
		status, output := runOn(t, cluster, command, "--ydb-user=root", "--ydb-password=wrong-"+command)
		if status != want || !regexp.MustCompile(`(?m)^sqsgate: .*login rejected: .*password may be wrong.* set --ydb-user-in-database`).MatchString(output) {
			t.Errorf("%s: exit status %d, want %d\n%s", command, status, want, output)
		}
	}
	if status, output := runOn(t, cluster, "check", "--ydb-user=root", "--ydb-password=right"); status != exitOK {
		t.Errorf("with the right password: exit status %d\n%s", status, output)
	}
}

func TestCheckFailsWithoutKeyRanges(t *testing.T) {
	control := topicd.NewControl()
	control.Intercept(func(p topicd.Passing) topicd.Fault {
		resp, _ := p.Message.(*Ydb_Topic.DescribeTopicResponse)
		var topic Ydb_Topic.DescribeTopicResult
		if resp.GetOperation().GetResult().UnmarshalTo(&topic) != nil {
			return topicd.Fault{}
		}
		for _, partition := range topic.GetPartitions() {
			partition.KeyRange = nil
		}
		resp = proto.CloneOf(resp)
		if err := resp.GetOperation().GetResult().MarshalFrom(&topic); err != nil {
			t.Error(err)
		}
		return topicd.Fault{Response: resp}
	})
	cluster, _ := startCluster(t, topicd.Options{Control: control})
	status, output := runOn(t, cluster, "check")
	if status != exitUsage || !strings.Contains(output, errNoKeyRanges.Error()) {
		t.Errorf("exit status %d, want %d\n%s", status, exitUsage, output)
	}
}

func TestCheckReportsCoordinationAndConsumers(t *testing.T) {
	for name, c := range map[string]struct {
		fault                   func(*topicd.Control)
		status                  int
		coordination, consumers string
	}{
		"all features":   {func(*topicd.Control) {}, exitOK, "yes", "yes"},
		"five consumers": {func(c *topicd.Control) { c.SetQuotas(topicd.Quotas{Consumers: 5}) }, exitOK, "yes", "no: .* limited for 5"},
		"no nodes":       {func(c *topicd.Control) { c.Fail("CreateNode", 1, Ydb.StatusIds_UNSUPPORTED) }, exitUsage, "no: .*UNSUPPORTED", "yes"},
		"skipped drop":   {func(c *topicd.Control) { c.SkipChanges("", 1) }, exitOK, "yes", "yes"},
		"failed lookups": {func(c *topicd.Control) { c.FailChangeLookups("", 2) }, exitOK, "yes", "yes"},
		"no sessions":    {func(c *topicd.Control) { c.Fail("Session", 1, Ydb.StatusIds_UNAUTHORIZED) }, exitUsage, "no: .*UNAUTHORIZED", "yes"},
	} {
		t.Run(name, func(t *testing.T) {
			control := topicd.NewControl()
			cluster, server := startCluster(t, topicd.Options{Control: control, Profile: topicd.ProfileServerless})
			c.fault(control)
			status, output := runOn(t, cluster, "check", "--state-root=state")
			rows := regexp.MustCompile(`(?m)^# 6 consumers per topic .*  ` + c.consumers + `.*\n# coordination nodes .*  ` + c.coordination)
			if status != c.status || !rows.MatchString(output) {
				t.Errorf("exit status %d, want %d\n%s", status, c.status, output)
			}
			if strings.Contains(output, optionalFeaturesNote) != (c.status == exitOK) {
				t.Errorf("the missing features must be called optional exactly if the check passes:\n%s", output)
			}
			if n := countPaths(t.Context(), server.Conn).paths; n != 0 {
				t.Errorf("%d paths are left", n)
			}
		})
	}
}

func TestCheckComparesWithTheRecordedSettings(t *testing.T) {
	testsize.Slow(t)
	cluster, _ := startCluster(t, topicd.Options{})
	startProcess(t, "--ydb", cluster, "--queue-root=a", "--consumer=first", "--peer-listen=127.0.0.1:0")

	for _, c := range []struct {
		flags  string
		status int
		want   string
	}{
		{"--queue-root=b --consumer=c --change-settings-from=a@first", exitOK, "with no warnings"},
		{"--queue-root=a --consumer=first", exitOK, "with no warnings"}, // The check above has changed nothing.
		{"--queue-root=b --consumer=first", exitUsage, `belongs to a deployment with --queue-root "a"`},
		{"--queue-root=a --consumer=c", exitUsage, `belongs to a deployment with --queue-root "a"`},
		{"--queue-root=a --consumer=first --state-root=second", exitUsage, "already served from the state root"},
	} {
		status, output := runOn(t, cluster, "check", strings.Fields(c.flags)...)
		if status != c.status || !strings.Contains(output, c.want) {
			t.Errorf("%s: exit status %d, want %d and %q in:\n%s", c.flags, status, c.status, c.want, output)
		}
	}
}
