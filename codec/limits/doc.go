// Package limits has the rules of SQS for a message's size, IDs and attributes, which the gateway and package
// topicclient both apply. Its errors have the texts of SQS. It has no state.
package limits
