// Package config defines, reads and validates sqsgate's settings.
//
// Flags override SQSGATE_* variables, which override the YAML file. A setting has the same name in
// all three: --topic-listen, SQSGATE_TOPIC_LISTEN and topic_listen. Prefixes nest in YAML:
// --fifo-throttle-wait is fifo.throttle_wait.
//
// The structs carry the tags of the command line parser, which fills them in. Resolver supplies it
// with the variables and the file. Config.Resolved then applies the remaining defaults and validates
// the values. The help and docs/configuration.md are generated from the same structs. The package
// has no goroutines and no global state.
package config
