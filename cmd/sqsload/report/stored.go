package report

import (
	"fmt"
	"slices"

	"sqsgate/cmd/sqsload/internal/payload"
)

// MeanBody returns the mean size of the bodies in bytes, before compression.
func (r *Run) MeanBody() float64 {
	if r.Sample != nil {
		return r.Sample.MeanBytes
	}
	return payload.MeanBody(r.BodyLeast, r.BodyBytes)
}

// StoredBytes returns what the mean message costs of the write speed.
func (r *Run) StoredBytes() float64 {
	if r.Stored != nil {
		return r.Stored.Mean
	}
	return r.MeanBody() + payload.MetadataBytes(r.FIFO)
}

// TopicShare returns the fraction of the messages that went through the Topic API.
func (r *Run) TopicShare() float64 {
	if r.Stored == nil {
		return 0
	}
	return r.Stored.TopicShare
}

// Storage returns sentences on the stored size of a message, or "" if the report lacks it.
func (r *Run) Storage() string {
	if r.Stored == nil {
		return ""
	}

	text := r.Stored.String()
	compressed := r.Topic != nil && slices.ContainsFunc(r.Topic.Codecs, func(codec string) bool { return codec != "raw" })
	switch {
	case compressed && r.Sample == nil:
		text += " The bodies are random letters, which hardly compress; give your own with --message-file or --body-file."
	case compressed:
		text += fmt.Sprintf(" sqsload's header overwrites the start of each body, and adds up to %d bytes after compression.", payload.HeaderBytes)
	}
	return text
}
