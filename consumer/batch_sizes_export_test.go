package consumer

// These are the batch sizes from which the external tests derive their counts.
const (
	MoveBatch        = moveBatch
	MoveRereads      = moveRereads
	StrideMessages   = strideMessages
	HeadMessages     = headMessages
	FirstRankedBatch = firstRankedBatch
)
