package console

import (
	"strings"
)

// Headline says that a queue is throttled.
func (s *scaling) Headline() string {
	text := "Sends are throttled"
	if s.Relieved {
		text = "Sends were throttled in the last minute"
	}
	if s.Splits && s.AtMaximum() {
		text += ", and the queue has its maximum number of partitions"
	}
	return text + "."
}

// Advice says why a throttled queue does not split, and what to do about it.
func (s *scaling) Advice() string {
	sentences := []string{s.remedy()}
	if !s.uneven() && !s.OneProducer() && !s.staysBelowThreshold() {
		sentences = append(sentences, "More partitions do not help if one message group or one producer causes the load.")
	}
	if !s.HeldBack && !s.atMessageRate() {
		sentences = append(sentences, "This gateway has throttled no send, so Topic API writers or other gateways saturate the partition.")
	}
	if s.atMessageRate() {
		sentences = append(sentences, "If senders get RequestThrottled, let them make fewer concurrent requests, or raise the gateway's fifo.throttle_wait.")
	}
	return strings.Join(sentences, " ")
}

func (s *scaling) remedy() string {
	const moreKeys = "Use more message groups. Topic API writers need more producer IDs."

	switch {
	case s.uneven():
		return "A few message groups or producers cause the load. Other partitions have room. " + moreKeys
	case s.Paused:
		return "Autopartitioning of its topic is paused. Resume it in YDB."
	case !s.Splits && s.FIFORate > 0:
		return "Its topic has no autopartitioning. " + s.DrainRemedy()
	case !s.Splits:
		return "Its topic has no autopartitioning. Raise YdbMinActivePartitions."
	case s.AtMaximum():
		return strings.TrimSpace("Raise YdbMaxActivePartitions. " + s.thresholdRemedy())
	case s.OneProducer():
		return "One message group or one producer causes the load, so its partition does not split. " + moreKeys
	case s.thresholdRemedy() != "":
		return s.thresholdRemedy()
	case s.staysBelowThreshold() && s.atMessageRate():
		return "One message group probably causes the load, so its partition does not split. Use more message groups. " +
			"If many are busy, look for “cannot lower the split threshold” in the log of the queue's owner."
	case s.staysBelowThreshold():
		return "The topic server accepts too few bytes for a split. Check its load and its quotas."
	case s.Relieved:
		return "Only a lasting load splits a partition, so raise YdbMinActivePartitions for bursts."
	case s.atMessageRate():
		return "The queue is adding partitions. A partition splits if its load stays above the message rate."
	}
	return "Wait for a split, or raise YdbPartitionWriteSpeedBytes. The queue is adding partitions."
}

// DrainRemedy says how to add partitions to a FIFO queue whose topic has no autopartitioning.
func (*scaling) DrainRemedy() string {
	return "Add partitions in YDB. Drain the queue first, because its groups move to other partitions and lose their order. " +
		"Resume the senders ten seconds after the change."
}

// thresholdRemedy returns "" unless the messages are too small for a split. Only bytes make a partition split, so a
// queue at its message rate needs a threshold below its bytes.
func (s *scaling) thresholdRemedy() string {
	switch {
	case s.belowLowestThreshold():
		return "The messages are too small for a split at this write speed. " +
			"Lower YdbPartitionWriteSpeedBytes to about ten times the write rate that a busy partition shows after a minute of load."
	case s.belowForeignThreshold():
		return "The messages are too small for a split, and the gateway does not manage this topic's threshold. " +
			"In YDB, set up_utilization_percent to about half of the share of the write speed that a busy partition uses."
	}
	return ""
}
