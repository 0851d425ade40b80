// Package teststack starts whole gateways for the tests of the packages below gateway. Only tests import it.
//
// A [Stack] is one gateway with a topic server in memory, and [Options] says how it differs from the default. Most tests
// use [Run], which starts a stack in virtual time. [Serve] starts one behind a real HTTP server. A [Fleet] is several
// gateways that share a topic server, and each of them has all methods of a stack.
//
// # Finding a helper
//
// Each group has related helpers in its file.
//
//   - Any SQS action: [Stack.Call], [Stack.ErrorCode] and [Stack.WantError].
//   - Queues and messages: [Stack.CreateQueue], [Stack.Send], [Stack.Receive] and [Stack.WantDrained].
//   - SNS: [Stack.CallSNS] uses the API. [Stack.CreateSNSTopic], [Stack.SubscribeRaw] and [Stack.Publish] bypass it.
//   - Dead letters and move tasks: [RedriveTo], [RunWithTasks] and [Stack.StartMove].
//   - Access keys and policies: [WithKeys], [Statement] and [Stack.WantAs].
//   - Declared queues: [Stack.Declare].
//   - The admin API, the console and metrics: [Stack.AdminCall], [Stack.OpenConsole] and [NewScraper].
//   - Another application on the Topic API: [Stack.CreateYDBTopic], [Stack.WriteRecords] and [Stack.ReadRecords].
//   - Faults: [Stack.Control] fails the topic server's calls, a [Link] delays or cuts one gateway's connection, and
//     [Fleet.Kill] crashes a gateway. For a graceful handoff, call Leave on the gateway's field Cluster.
//
// # Conventions
//
// A helper fails the test if its request fails, unless its comment says otherwise. A name that begins with Want is an
// assertion. SQS parameters and results are JSON objects, of type map[string]any. The database is /local, so the queue
// orders has the topic /local/orders. A queue's name works in place of its URL.
//
// Everything that a helper starts is stopped when the test ends. A helper that only one suite needs belongs in that suite.
package teststack
