package reported

import "sqsgate/cmd/sqsload/internal/ledger"

// Counts returns a result as reports store and show it. checked is false for a run that receives nothing. Such a run has
// no lost or missing messages, although its ledger awaits all of them, and earlier releases stored that count.
func Counts(result ledger.Result, checked bool) ledger.Result {
	if !checked {
		result.Lost = 0
		result.Missing = 0
	}
	return result
}
