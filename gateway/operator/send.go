package operator

// SendOutcome is what has become of a message that was sent without an error.
type SendOutcome int

// The outcomes of a send.
const (
	SendStored  SendOutcome = iota
	SendDropped             // dropped as a duplicate of an earlier message
	SendUnknown             // the message may have been stored, or dropped as a duplicate
)
