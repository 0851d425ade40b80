package catalog

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/format"
	snsentry "sqsgate/internal/sns/entry"
)

func TestEncodeNeedsTheLevel(t *testing.T) {
	for name, tt := range map[string]struct {
		r    record
		want format.Level
	}{
		"queue":        {record{Op: opCreate, Set: map[string]string{attrShards: "1"}}, format.Settings},
		"shards":       {record{Op: opCreate, Set: map[string]string{attrShards: "2"}}, format.Cursors},
		"group":        {record{Op: opCreate, Set: map[string]string{"YdbDefaultGroup": "single"}}, format.DefaultGroups},
		"own consumer": {record{Op: opCreate, SNS: &snsFacts{}}, format.Settings},
		"cursor":       {record{Op: opCreate, SNS: &snsFacts{Stage: snsentry.Cursor}}, format.Cursors},
		"blocks":       {record{Op: opCreate, SNS: &snsFacts{Stage: snsentry.Cursor, Blocks: true}}, format.Ranges},
		"stage":        {record{Op: opStage}, format.Cursors},
		"retired":      {record{Op: opRetired}, format.Cursors},
		"move task":    {record{Op: opTask, Task: &taskRecord{}}, format.Settings},
		"confined":     {record{Op: opTask, Task: &taskRecord{Confined: true}}, format.Cursors},
		"replay":       {record{Op: opTask, Task: &taskRecord{Replay: "all=1"}}, format.Cursors},
		"failure":      {record{Op: opProgress, Task: &taskRecord{Status: TaskFailed, Reason: "gone"}}, format.Settings},
		"trouble":      {record{Op: opProgress, Task: &taskRecord{Status: TaskRunning, Reason: "full"}}, format.Ranges},
		"plan":         {record{Op: opTask, Task: &taskRecord{Replay: "all=1", Plan: "p"}}, format.Ranges},
		"late plan":    {record{Op: opProgress, Task: &taskRecord{Status: TaskRunning, Plan: "p"}}, format.Ranges},
		"purge":        {record{Op: opPurge}, format.Generations},
		"upgrade":      {record{Op: opSettings, Protocol: format.Cursors}, format.Settings},
		"unknown":      {record{Op: "unknown"}, format.Latest + 1},
	} {
		for level := format.Settings; level <= format.Latest; level++ {
			c := &Catalog{opts: Options{Level: func() format.Level { return level }}, level: newRecordedLevel()}
			_, err := c.encode(&tt.r)
			_, rejected := errors.AsType[*format.TooLowError](err)
			if rejected != (level < tt.want) {
				t.Errorf("%s at level %d: %v", name, level, err)
			}
		}
	}
}

// The linter cannot see a new field, which an earlier gateway would ignore and then drop from its snapshots.
func TestStoredFieldsHaveALevel(t *testing.T) {
	for stored, known := range map[reflect.Type]string{
		reflect.TypeFor[record](): "v op name incarnation time fifo topic_created bound set remove own_journal flat_journal id_salt " +
			"expired_before retention_raised changefeed final_expiry announced scope left recall tags sns stage cut shard after deployment replaces " +
			"account protocol consumer default_consumer task upto snapshot part parts queues deleting forgotten tasks",
		reflect.TypeFor[snsFacts]():   "topic consumer owner parent start stage cut blocks retiring",
		reflect.TypeFor[taskRecord](): "id destination confined rate started to_move status moved reason owner was replay cursor plan",
		reflect.TypeFor[Deployment](): "queue_root consumer",
	} {
		for i := range stored.NumField() {
			name, _, _ := strings.Cut(stored.Field(i).Tag.Get("json"), ",")
			if name != "" && !slices.Contains(strings.Fields(known), name) {
				t.Errorf("%s has the new field %q; state its format level in record.level, and then list it here", stored, name)
			}
		}
	}
}

// A release finds its own settings only in the records of the levels that it supports.
func TestLockout(t *testing.T) {
	for level, wantInLevel4 := range map[format.Level]string{format.Cursors: "real", format.Cursors + 1: ""} {
		data, err := (&record{Op: opSettings, Deployment: &Deployment{Consumer: "real"}, Protocol: level}).encode()
		if err != nil {
			t.Fatal(err)
		}
		var old struct {
			Deployment Deployment
			Consumer   string
		}
		if err := json.Unmarshal(data, &old); err != nil || old.Deployment.Consumer != upgradedConsumer || old.Consumer != wantInLevel4 {
			t.Errorf("level %d is stored as %s: %v", level, data, err)
		}
		if r, err := decodeRecord(data); err != nil || r.Deployment.Consumer != "real" {
			t.Errorf("%s is read as %+v: %v", data, r.Deployment, err)
		}
	}
}
