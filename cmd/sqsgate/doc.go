// Command sqsgate serves the Amazon SQS API on top of YDB topics.
//
// main calls run. Each command is a struct with its flags and a Run method, in its own file.
// The commands that only call the admin API are in internal/client.
// gateway.go and topicserver.go create and connect the components of serve and topicd, and contain
// none of their logic. help.go has the examples of each command.
//
//	           runServe                                runTopicd
//
//	SQS :9324       admin :9325                      Topic API :2136
//	    |               |                                  |
//	 gateway      metrics, health                     topicd.Server
//	    |               |                                  |
//	 consumer           |                             data directory
//	    |               |
//	 partition          |
//	    |               |
//	 ydb.Conn ----------+
//	   |         \
//	cluster     in-process channel -> topicd.Server -> data directory
//	(--ydb)                                |
//	                                Topic API :2136
//
// Shutdown follows the arrows: first the listeners, then the request handlers, then the database
// connection, and the topic server last. Both functions block until their context ends or a
// component fails, and have stopped everything when they return.
//
// The exit status is 0 after a graceful shutdown, 2 for an invalid command line or setting (a
// config.Error, which includes an address in use and a locked or unusable data directory), and 1
// for any other error.
package main
