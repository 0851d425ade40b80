package main

import "sqsgate/cmd/sqsload/load"

// mixedFlags configure the mixed scenario.
type mixedFlags struct {
	Writers   int      `group:"mixed" name:"topic-writers" default:"0" help:"Number of Topic API writers. If writers and readers are both 0, two readers run, and one writer for each codec, but at least two."`
	Readers   int      `group:"mixed" name:"topic-readers" default:"0" help:"Number of Topic API readers."`
	Consumers int      `group:"mixed" name:"topic-consumers" default:"0" help:"Number of topic consumers that the readers share; 0 means 1. Each consumer gets every message."`
	Codecs    []string `group:"mixed" name:"topic-codecs" default:"raw" help:"Codecs to assign to the writers in turn: raw, gzip, zstd."`
}

// mix copies the flags to o, and gives the load access to the topic if from is a Topic API connection.
func (f *mixedFlags) mix(o *load.Options, from partitions) {
	o.TopicWriters = f.Writers
	o.TopicReaders = f.Readers
	o.Consumers = f.Consumers
	o.Codecs = f.Codecs
	if topics, ok := from.(load.Topics); ok {
		o.Topics = topics
	}
}
