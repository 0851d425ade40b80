//go:build ignore

package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
)

// partition is an element of partitions[] in the admin API.
type partition struct {
	Active    bool
	Committed int `json:"committed_offset"`
	End       int `json:"end_offset"`
	InFlight  int `json:"in_flight"`
}

func (w *writer) partitions(name string) []partition {
	var out struct{ Partitions []partition }
	w.admin(http.MethodGet, name, &out)
	return out.Partitions
}

// fillShards is fill for a queue of two shards with one partition each. Both get messages in flight.
func (w *writer) fillShards(prefix, suffix string, attributes object) {
	attributes["YdbShards"] = "2"
	attributes["YdbMinActivePartitions"] = "2"
	w.fill(prefix, suffix, attributes, 4)
	got := w.partitions(prefix + suffix)
	if len(got) != 2 || got[0].InFlight == 0 || got[1].InFlight == 0 {
		panic(fmt.Sprintf("%s has the partitions %+v, want two with messages in flight", prefix+suffix, got))
	}
}

// fillSplit creates a FIFO queue whose partition has split. A message in flight in the parent blocks
// later messages of its group in the parent and in a child.
func (w *writer) fillSplit(name string) {
	w.create(name, object{"YdbPartitionWriteSpeedBytes": "4096", "YdbMaxActivePartitions": "2"})
	w.receive(name, w.send(name, "in flight", object{"MessageGroupId": "held"}), 600)
	w.send(name, "blocked", object{"MessageGroupId": "held"})
	w.receive(name, w.send(name, "in flight, to delete", object{}), 600)

	w.splitEarly(name)
	await("the split of "+name, func() bool {
		w.sendDeleted(name)
		time.Sleep(200 * time.Millisecond) // a low rate keeps the archive small
		return len(w.partitions(name)) == 3
	})

	w.send(name, "blocked", object{"MessageGroupId": "held"})
	w.sendDeleted(name)
	w.send(name, "visible", object{})
	if parent := w.partitions(name)[0]; parent.Active || parent.Committed == parent.End {
		panic(fmt.Sprintf("the first partition of %s is %+v, want an unfinished parent", name, parent))
	}
}

// splitEarly makes a topic split after two seconds at 2% of its write speed.
func (w *writer) splitEarly(topic string) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	db, err := ydb.Open(ctx, "grpc://"+w.addresses.Topic+"/local")
	must(err)
	must(db.Topic().Alter(ctx, topic,
		topicoptions.AlterWithAutoPartitioningStrategy(topictypes.AutoPartitioningStrategyScaleUp),
		topicoptions.AlterWithAutoPartitioningWriteSpeedStabilizationWindow(2*time.Second),
		topicoptions.AlterWithAutoPartitioningWriteSpeedUpUtilizationPercent(2),
	))
	must(db.Close(ctx))
}
