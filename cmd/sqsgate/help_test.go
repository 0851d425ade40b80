package main

import (
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sqsgate/config"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

func TestHelpHasValidExamples(t *testing.T) {
	testsize.Slow(t)
	t.Chdir(t.TempDir())
	if err := os.Mkdir("sqsgate-data", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("sqsgate.yaml", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, leaf := range newParser(&commandLine{}, config.NewResolver(nil)).Model.Leaves(true) {
		_, help := command(t, append(strings.Fields(leaf.Path()), "--help")...)
		lines := examples()[leaf.Path()]
		if len(lines) == 0 {
			t.Errorf("%s has no example", leaf.Path())
		}
		for _, line := range lines {
			args, _, _ := strings.Cut(line, " > ")
			if _, err := parseAgain(strings.Fields(args)[1:], nil); err != nil {
				t.Errorf("%s: %v", line, err)
			}
			if !strings.Contains(help, line) {
				t.Errorf("the help of %s lacks %q", leaf.Path(), line)
			}
		}
	}
}

func TestCheckAndHealthListOnlyTheirOwnFlags(t *testing.T) {
	t.Parallel()
	accepted := map[string][]string{}
	for _, leaf := range newParser(&commandLine{}, config.NewResolver(nil)).Model.Leaves(true) {
		for _, flag := range leaf.Flags {
			accepted[leaf.Path()] = append(accepted[leaf.Path()], flag.Name)
		}
	}
	for name, want := range map[string]string{"check": "config definitions help offline version", "health": "admin-listen config help listen version"} {
		_, help := command(t, name, "--help")
		var listed []string
		for _, match := range regexp.MustCompile(`(?m)^ {2,6}(?:-\w, )?--([\w-]+)`).FindAllStringSubmatch(help, -1) {
			listed = append(listed, match[1])
		}
		slices.Sort(listed)
		if got := strings.Join(listed, " "); got != want || !strings.Contains(help, "flags of serve") {
			t.Errorf("the help of %s lists %q, want %q and a reference to serve:\n%s", name, got, want, help)
		}
		for _, flag := range accepted["serve"] {
			if !slices.Contains(accepted[name], flag) {
				t.Errorf("%s does not accept --%s", name, flag)
			}
		}
	}
}

func TestHelpOfServeFitsTwoScreens(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	const screenLines = 24

	status, help := command(t, "serve", "--help")
	if lines := strings.Count(help, "\n"); status != exitOK || lines > 2*screenLines || !strings.Contains(help, "--help-all") {
		t.Errorf("status %d and %d lines, want two screens that name --help-all:\n%s", status, lines, help)
	}
	for _, name := range mainFlags("serve") {
		if !listsFlag(help, name) {
			t.Errorf("--help omits --%s", name)
		}
	}
}

func TestHelpAllListsEveryFlag(t *testing.T) {
	t.Parallel()
	for _, leaf := range newParser(&commandLine{}, config.NewResolver(nil)).Model.Leaves(true) {
		if mainFlags(leaf.Path()) == nil {
			continue
		}

		status, help := command(t, leaf.Path(), "--help-all", "--config", "missing.yaml")
		if status != exitOK {
			t.Errorf("%s --help-all ended with status %d:\n%s", leaf.Path(), status, help)
		}
		for _, flag := range leaf.Flags {
			if !flag.Hidden && !listsFlag(help, flag.Name) {
				t.Errorf("%s --help-all omits --%s", leaf.Path(), flag.Name)
			}
		}
	}
}

func listsFlag(help, name string) bool {
	return regexp.MustCompile(`(?m)^ {2,6}--(\[no-\])?` + name + `[= ]`).MatchString(help)
}

func TestAMissingCommandPrintsTheHelp(t *testing.T) {
	t.Parallel()
	for _, group := range []string{"", "keys", "messages", "store"} {
		_, want := command(t, strings.Fields(group+" --help")...)
		if status, got := command(t, strings.Fields(group)...); status != exitUsage || got != want {
			t.Errorf("sqsgate %s ended with status %d, and printed:\n%s", group, status, got)
		}
	}
}

func TestHelpCommandPrintsTheHelp(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "serve", "peek", "keys", "keys add"} {
		_, want := command(t, strings.Fields(name+" --help")...)
		if status, got := command(t, strings.Fields("help "+name)...); status != exitOK || got != want {
			t.Errorf("sqsgate help %s ended with status %d, and printed:\n%s", name, status, got)
		}
	}

	if status, got := command(t, "help", "server"); status != exitUsage || !strings.Contains(got, `did you mean "serve"?`) {
		t.Errorf("the help of an unknown command ended with status %d, and printed:\n%s", status, got)
	}
}

func TestMistakesInTheFileNameTheirLine(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const (
		queue = "queues:\n- name: q\n  attributes:\n    DelaySeconds: 1\n    "
		topic = "topics:\n- name: t\n  attributes:\n    DisplayName: x\n"
	)
	for file, want := range map[string]string{
		"listen: :1\nlog_levl: debug":                                       `line 2: unknown key "log_levl" (did you mean "log_level"?)`,
		"limits:\n  queus: 1":                                               `line 2: unknown key "limits.queus" (did you mean "limits.queues"?)`,
		"limit:\n  queues: 1":                                               `line 1: unknown key "limit" (did you mean "limits"?)`,
		"colour: blue":                                                      `line 1: unknown key "colour"`,
		"queues:\n- name: q\n  attribute: {}":                               `line 3: unknown key "attribute" (did you mean "attributes"?)`,
		"auth:\n  keys:\n  - secert: x":                                     `line 3: unknown key "secert" (did you mean "secret"?)`,
		queue + "VisibilityTimout: 5":                                       `(did you mean "VisibilityTimeout"?) (from FILE line 5)`,
		queue + "VisibilityTimeout: -5":                                     `parameter VisibilityTimeout. (from FILE line 5)`,
		queue + "Colour: blue":                                              `Attribute Colour. (from FILE line 5)`,
		"queues:\n- tags: {}\n  name: a b":                                  `(from FILE line 3)`,
		queue + "Visibility Timeout: 5":                                     `(did you mean "VisibilityTimeout"?) (from FILE line 5)`,
		queue + "Colour: blue\n- name: q":                                   `declared twice. (from FILE line 6)`,
		topic + "    Polcy: x\n- name: t":                                   `declared twice (from FILE line 6)`,
		queue + "YdbMaxActivePartitions: 3\n    YdbMinActivePartitions: 30": `is below YdbMinActivePartitions (from FILE line 5)`,
		topic + "    Polcy: x":                                              `(did you mean "Policy"?) (from FILE line 5)`,
		topic + "  subscriptions:\n  - queue: a\n  - queue: b\n    attributes:\n      FilterPolcy: x": `(did you mean "FilterPolicy"?) (from FILE line 9)`,
	} {
		path := filepath.Join(t.TempDir(), "sqsgate.yaml")
		testcheck.Must(t, os.WriteFile(path, []byte(file), 0o600))
		status, got := command(t, "check", "--offline", "--config", path)
		if status != exitUsage || !strings.HasSuffix(strings.ReplaceAll(got, path, "FILE"), want+"\n") {
			t.Errorf("%s\nended with status %d and %q, want %q", file, status, got, want)
		}
	}
}

func TestAClosedAdminPortNamesTheFlag(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(nil)
	defer web.Close()
	conn, err := net.Dial("tcp", web.Listener.Addr().String())
	testcheck.Must(t, err)
	defer func() { testcheck.Must(t, conn.Close()) }()
	closed := "http://" + conn.LocalAddr().String() // No other test can listen on this port.
	status, got := command(t, "queues", "--admin", closed)
	want := "sqsgate: cannot connect to the admin port at " + closed + " (connect: connection refused): start the server, or pass its URL with --admin\n"
	if status != exitError || got != want {
		t.Errorf("status %d and %q, want %q", status, got, want)
	}
}
