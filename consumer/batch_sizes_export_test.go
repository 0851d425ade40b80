package consumer

// These are the batch sizes from which the external tests derive their counts.
const (
	MoveBatch        = moveBatch
	MoveRereads      = moveRereads
	MoveBatchBytes   = moveBatchBytes
	StrideMessages   = strideMessages
	HeadMessages     = headMessages
	FirstRankedBatch = firstRankedBatch
)
