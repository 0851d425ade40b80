// Package filter parses the filter policies of SNS subscriptions and matches messages against them.
//
// [Parse] checks a policy against AWS's limits and returns AWS's error texts. [Policy.Match] tests
// the attributes or the JSON body of a message. The package does no I/O and has no mutable state.
//
// A policy is a tree of AND and OR over terms. A term names a field by its dotted path, so
// {"a":{"b":1}} and {"a.b":1} have the same field, as in AWS. Arrays are transparent: a term holds
// if any value of its field meets any of its conditions. Each term is tested on its own, so two
// terms may be met by different objects of one array. {"exists": false} holds if the message, or
// any object of an array on the field's path, lacks the field.
//
// Matching reads a message once. Parse bounds the conditions that one value is tested against, and
// each test is linear in the size of the value, so the whole match is linear too.
package filter
