// Package filter parses the filter policies of SNS subscriptions and matches messages against them.
//
// [Parse] checks a policy against AWS's limits and returns AWS's error texts. [Policy.Match] tests
// the attributes or the JSON body of a message. To test one body against many policies, collect their
// fields in a [Tally], and read the body once into a [Document]. The package does no I/O, and its
// other values are immutable.
//
// A policy is a list of branches, one for each choice among its $or alternatives. It matches if all
// terms of one branch hold. A term names a field by its dotted path, so {"a":{"b":1}} and {"a.b":1}
// have the same field, as in AWS. A term holds if any value of its field meets any of its conditions.
// Terms cannot be met by different objects of one array. The exception is {"exists": false}, which
// holds if the message, or any object of an array on the field's path, lacks the field.
//
// Parse bounds the conditions that one value is tested against, and each test is linear in the size
// of the value, so the whole match is linear too.
package filter
