package payload

import "math"

// What a message costs of a partition's write speed, beside its body.
const (
	standardMetadataBytes = 80
	fifoMetadataBytes     = 200
)

// Messages returns how many messages one operation sends, or receives at most in a drain. The scenario
// has the name that reports use.
func Messages(scenario string) float64 {
	switch scenario {
	case "send-batch", "life-batch", "drain", "backlog", "mixed":
		return 10
	}
	return 1
}

// MeanBody returns the mean of log-uniform body sizes. minBytes is 0 if all bodies have the same size.
func MeanBody(minBytes, maxBytes int) float64 {
	if minBytes <= 0 || minBytes >= maxBytes {
		return float64(maxBytes)
	}
	return float64(maxBytes-minBytes) / math.Log(float64(maxBytes)/float64(minBytes))
}

// MetadataBytes returns about what a message costs of the write speed, beside its body.
func MetadataBytes(fifo bool) float64 {
	if fifo {
		return fifoMetadataBytes
	}
	return standardMetadataBytes
}
