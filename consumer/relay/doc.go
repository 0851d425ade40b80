// Package relay is the contract between the consumer and an SNS subscription.
//
// A consumer that has a Router moves every message out as soon as it is visible, with the
// journal records and the mover that dead letters use. The Router decides what each message becomes
// and where it goes.
package relay
