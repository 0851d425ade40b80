// Package auth decides what a caller may do, from the rights and limits of its access key and from the policies of
// queues and SNS topics. It does not verify signatures (package sigv4), and does not evaluate policy documents
// (package policy). It only reads the catalog.
//
// A [Guard] checks a [Request]. Its methods return nil, or the error for the client.
//
// # Principals
//
// Every Request names its [Principal]. One that is nil or names none is denied by every check.
//
//	principal    who                                  access key  policies
//	KeyHolder    a client that has signed             applies     apply
//	Anonymous    a client of a server without keys    -           apply
//	Operator     the console and the admin API        -           -
//	Server       the gateway, for its configuration   -           -
//
// # The order of the checks
//
// The gateway verifies a request's signature, and then calls:
//
//  1. [KeyUse.Admit], for the key's rate and bytes in flight.
//  2. [Guard.MayCall], which rejects an action that the caller may use on no resource.
//  3. [Guard.Authorize] for each queue or SNS topic, before it reveals whether that exists. [Guard.Lookup] and
//     [Guard.Create] do the same around the lookup or the creation of a queue.
//  4. The checks of an action's further effects: on a shared YDB topic (sharing.go), and through the copies that the
//     server will write for the caller (lasting.go). They add to step 3, and never replace it.
//  5. [Guard.ReserveQueue] or [Guard.ReserveTopic], for the key's limit, if the action creates something.
//
// Steps 3 and 4 ask for one permission at a time. The first rule that matches decides (check.go, decide.go):
//
//  1. A request without a principal is denied.
//  2. A Deny in the resource's policy denies it.
//  3. So does a Deny in the policy of another queue or SNS topic on the same YDB topic.
//  4. It is denied unless the access key or an Allow covers the resource.
//  5. A write is denied unless the key or an Allow also covers the others on the YDB topic, which get the message too.
//  6. Otherwise it is allowed.
//
// The mode, Options.Policies, says which statements count: none in "off", each Deny in "deny", and all in "enforce".
// The mode "audit" decides as "deny" does, and reports what "enforce" would decide differently (preview.go).
//
// An SNS delivery has no access key. [Guard.Delivery] applies rules 2 and 3 to it, and in "enforce" rule 4.
//
// # Policies
//
// [Policies] validates a policy before it is stored, compiles the stored ones, and warns of those that may not do what
// they say. It needs no server, so `sqsgate check` uses it too.
//
// The package starts no goroutine. Each mutex guards a cache or a list in its own type, and is not held during I/O.
//
// Invariant: a denial does not reveal whether a resource exists to a caller whose key does not cover it.
package auth
