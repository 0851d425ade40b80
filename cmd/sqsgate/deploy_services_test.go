//go:build e2e

package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sqsgate/internal/testing/testcheck"
)

func TestDeployUnitWaitsForTheStart(t *testing.T) {
	lines := strings.Split(readFile(t, "../../deploy/linux/sqsgate.service"), "\n")

	for setting, reason := range map[string]string{
		"Type=notify":              "a reload could arrive before the server handles signals",
		"NotifyAccess=all":         "systemd would ignore a server that a wrapper has started",
		"TimeoutStartSec=infinity": "systemd would kill a slow recovery",
		fmt.Sprint("RestartPreventExitStatus=", exitLogin): "systemd would lock the YDB user, or leave the server down after a panic",
	} {
		if !slices.Contains(lines, setting) {
			t.Errorf("the unit lacks %s, so %s", setting, reason)
		}
	}
}

// YDB's image sets up its storage only if /ydb_data is empty, and disks in memory need that at each start.
// A running gateway does not recover from the emptied database.
func TestDeployComposeStartsAgain(t *testing.T) {
	var file struct {
		Services map[string]struct {
			Environment map[string]string
			Tmpfs       []string
			DependsOn   map[string]struct{ Restart bool } `yaml:"depends_on"`
		}
	}
	testcheck.Must(t, yaml.Unmarshal([]byte(readFile(t, "../../deploy/compose.yaml")), &file))

	ydb := file.Services["ydb"]
	if ydb.Environment["YDB_USE_IN_MEMORY_PDISKS"] != "true" || !slices.Contains(ydb.Tmpfs, "/ydb_data") {
		t.Errorf("want the disks and /ydb_data in memory, got %+v", ydb)
	}
	if !file.Services["sqsgate"].DependsOn["ydb"].Restart {
		t.Error("the gateway does not restart after YDB")
	}
}

// Podman has no default registry.
func TestDeployImagesNameTheirRegistry(t *testing.T) {
	for path, pattern := range map[string]string{
		"../../Dockerfile":          `(?m)^FROM .*?(\S+) AS `,
		"../../deploy/compose.yaml": `image: (\S+)`,
	} {
		matches := regexp.MustCompile(pattern).FindAllStringSubmatch(readFile(t, path), -1)
		if len(matches) == 0 {
			t.Errorf("%s names no image", path)
		}

		for _, match := range matches {
			if !strings.HasPrefix(match[1], "docker.io/") {
				t.Errorf("%s: the image %s lacks its registry", path, match[1])
			}
		}
	}
}
