// Package ydb is the one way to the Topic API: the connection, the statuses inside
// answers, reading and writing one partition, and making topics. What serves the API is a
// YDB cluster, through the driver of ydb-go-sdk, or the embedded server, through an
// in-process channel; nothing above this package knows which of the two it is.
//
//   - [Conn] hands out the generated stubs. Of the SDK it uses discovery, balancing,
//     credentials and TLS; retries are left to the callers, which know what may be
//     repeated. Messages sent through an in-process Conn are not copied: see [InProcess].
//   - Tokens are refreshed in the background and passed to open topic sessions. Callers never
//     wait for a token service or see its errors.
//   - [Check], [Operation] and the predicates beside them turn statuses into errors.
//   - [Reader] reads a partition from an offset, without a consumer. Its bytes in flight
//     are bounded by what the caller grants. [Source] reads single messages and ranges with it.
//   - [OpenWriter], [SendWrite] and [ReceiveWrite] are a write session of one producer in
//     one partition.
//   - Every wait has a limit and fails with [ErrNoResponse]: unary calls of a Conn, the opening of
//     a session ([Await]), and a read session that stops responding ([Watchdog]). Callers limit
//     their waits for acknowledgements, because only they know how much they have written.
//     [Timeouts] shortens these limits after one of them was reached.
//   - [Direct] hands messages of a stream over by calls, where the server is in this process.
//   - [TopicMaker] makes topics on clusters that refuse some settings. An administrator may
//     allow only certain write speeds and retentions, and may forbid important consumers;
//     old versions drop the availability period of a consumer without a word. A
//     [WantedTopic] therefore names what is wanted and what is acceptable, best first, and
//     the maker asks for one after the other.
//   - All schema operations of a Conn pass one rate limiter, which backs off after the server reports
//     a limit ([OverLimit]) or a spent quota ([OverSchemaQuota]).
//   - [TopicID] and [SameTopic] distinguish a topic from a later one at its path.
//
// It may use nothing of this module but internal/ondemand, internal/repeats and internal/retry, and it
// alone uses ydb-go-sdk, its credential libraries and grpchan.
//
// Goroutines: one per dialled Conn opens the driver, with back-off, and afterwards asks the
// cluster every few seconds whether it still answers; until the driver is open every call
// fails with codes.Unavailable. A second one refreshes the token.
// A Reader has one while it sends a request and one while
// it describes the topic. Close stops them and waits.
package ydb
