package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"sqsgate/cmd/sqsload/load"
)

// mixedFlags configure the Topic API clients of a load.
type mixedFlags struct {
	Share     share    `group:"mixed" name:"topic-share" placeholder:"SHARE" help:"Share of the sends that go through the Topic API instead of SQS, such as 100% or 0.25. It applies to every scenario, and requires --topic."`
	Codecs    []string `group:"mixed" name:"topic-codecs" default:"raw" help:"Codecs to assign to the writers in turn: raw, gzip, zstd."`
	Writers   int      `group:"mixed" name:"topic-writers" default:"0" help:"In mixed without --topic-share, the number of separate Topic API writers. If writers and readers are both 0, two readers run, and one writer for each codec, but at least two."`
	Readers   int      `group:"mixed" name:"topic-readers" default:"0" help:"In mixed, the number of Topic API readers."`
	Consumers int      `group:"mixed" name:"topic-consumers" default:"0" help:"In mixed, the number of topic consumers that the readers share; 0 means 1. Each consumer gets every message."`
}

// mix copies the flags to o. If t names a source of partition statistics, mix connects the load to it, and with --topic also
// to the topic. Call disconnect after the load.
func (f *mixedFlags) mix(ctx context.Context, o *load.Options, t *topicFlags, l *loadFlags) (disconnect func(), err error) {
	o.TopicShare = f.Share.fraction
	o.TopicWriters = f.Writers
	o.TopicReaders = f.Readers
	o.Consumers = f.Consumers
	o.Codecs = f.Codecs

	from, err := t.connect(ctx, l.AllowRemote, l.tlsFlags)
	if err != nil {
		return nil, err
	}
	if from == nil {
		return func() {}, nil
	}

	o.Source = from.Source
	if topics, ok := from.(load.Topics); ok {
		o.Topics = topics
	}
	return from.Close, nil
}

// share is a part of a whole, written as 25% or 0.25.
type share struct {
	text     string
	fraction *float64 // nil if the flag is not given
}

// UnmarshalText reads a share.
func (s *share) UnmarshalText(text []byte) error {
	number, isPercentage := strings.CutSuffix(string(text), "%")
	fraction, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if isPercentage {
		fraction /= 100
	}

	inRange := fraction >= 0 && fraction <= 1
	if err != nil || !inRange {
		return fmt.Errorf("%q: want 0%% to 100%%, or a fraction from 0 to 1", text)
	}
	*s = share{string(text), &fraction}
	return nil
}

// String returns the share as it was written.
func (s share) String() string { return s.text }
