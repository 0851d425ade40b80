package main

import (
	"bytes"
	"crypto/md5"
	"errors"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
)

// errNoPartition means that the writer has missed a split. The message is not stored, and needs a new writer.
var errNoPartition = errors.New("no known partition has the key")

// md5Chooser holds the active partitions by ID, and chooses the one whose key range contains the MD5 of a message's key.
//
// Just after a split, YDB can describe a topic without the new partitions. The SDK's BoundPartitionChooser would then
// choose a neighbor, because it ignores upper bounds.
type md5Chooser map[int64]topictypes.PartitionInfo

func (c md5Chooser) ChoosePartition(message topicwriter.Message) (int64, error) {
	hash := md5.Sum([]byte(message.Key))
	for id, p := range c {
		belowEnd := len(p.ToBound) == 0 || bytes.Compare(hash[:], p.ToBound) < 0
		if belowEnd && bytes.Compare(hash[:], p.FromBound) >= 0 {
			return id, nil
		}
	}
	return 0, errNoPartition
}

func (c md5Chooser) AddNewPartitions(partitions ...topictypes.PartitionInfo) error {
	for _, p := range partitions {
		if len(partitions) > 1 && len(p.FromBound) == 0 && len(p.ToBound) == 0 {
			return errors.New("the topic has no key ranges, because it has no autopartitioning")
		}

		for _, parent := range p.ParentPartitionIDs {
			delete(c, parent)
		}
		if p.Active {
			c[p.PartitionID] = p
		}
	}
	return nil
}

func (c md5Chooser) RemovePartition(id int64) { delete(c, id) }
