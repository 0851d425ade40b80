package config

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// savedFileMark is a removed setting. Every file that was saved from sqsgate check of 0.18 has it, along with all the
// defaults of that release.
const savedFileMark = "send_results_by_entry"

// formerDefault is a value that was once a default, and is unsafe unless it was chosen.
type formerDefault struct{ path, value, harm string }

func formerDefaults() []formerDefault {
	return []formerDefault{
		{"keep_existing_topics", "false", "lets DeleteQueue drop the topics of other applications"},
		{"receive.metadata_attributes", "false", "hides headers from receives and SNS filters"},
		{"auth.mode", AuthNone, "turns access keys off"},
		{"auth.policies", "off", "ignores every Deny"},
		{"in_memory_bytes", "1GiB", "ignores the available memory"},
	}
}

// rejectSavedFile returns an error for a file that has savedFileMark. Its reader must edit the file anyway, so the error
// also names the lines that pin a former default.
func rejectSavedFile(root *yaml.Node) error {
	mark, _ := entryAt(root, savedFileMark)
	if mark == nil {
		return nil
	}

	var pinned []string
	for _, d := range formerDefaults() {
		if key, value := entryAt(root, d.path); key != nil && value.Value == d.value {
			pinned = append(pinned, fmt.Sprintf("line %d (%s: %s), which %s", key.Line, d.path, d.value, d.harm))
		}
	}

	err := fmt.Errorf("line %d: unknown key %q: this setting no longer exists, so remove it", mark.Line, mark.Value)
	if len(pinned) == 0 {
		return err
	}
	return fmt.Errorf("%w. If the file came from sqsgate check, it also pins former defaults; unless you chose them, remove %s", err, strings.Join(pinned, "; "))
}

// entryAt is entryOf for a dotted path of nested mappings.
func entryAt(root *yaml.Node, path string) (key, value *yaml.Node) {
	value = root
	for name := range strings.SplitSeq(path, ".") {
		if value.Kind != yaml.MappingNode {
			return nil, value
		}
		key, value = entryOf(value, flagName(name))
	}
	return key, value
}
