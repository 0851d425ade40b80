package api

// CheckSendBatch checks for the errors that fail a whole SendMessageBatch: an empty batch, invalid
// or duplicate IDs, the total size, the number of entries, and on FIFO queues a missing group or
// deduplication ID. AWS documents no order of checks, so the order follows other SQS servers.
func CheckSendBatch(entries []SendEntry, fifo, contentBased bool) error {
	idOf := func(i int) string { return entries[i].ID }
	if err := checkIDs(len(entries), idOf, "SendMessageBatchRequestEntry"); err != nil {
		return err
	}
	total := 0
	for i := range entries {
		total += entries[i].Size()
	}
	if total > MaxMessageBytes {
		return Errorf(BatchRequestTooLong, "Batch requests cannot be longer than %d bytes. You have sent %d bytes.", MaxMessageBytes, total)
	}
	if err := checkDistinct(len(entries), idOf); err != nil {
		return err
	}
	if !fifo {
		return nil
	}
	for i := range entries {
		e := &entries[i]
		// For a missing group ID, a batch has a different error code than SendMessage's MissingParameter.
		if !e.GroupID.Set {
			return Errorf(InvalidParameterValue, "The request must contain the parameter MessageGroupId.")
		}
		if !e.DeduplicationID.Set && !contentBased {
			return &Error{Kind: InvalidParameterValue, Message: noDeduplicationText}
		}
	}
	return nil
}

// CheckHandleBatch checks for the errors that fail a whole DeleteMessageBatch or
// ChangeMessageVisibilityBatch. entry is AWS's name for the entry type.
func CheckHandleBatch(entries []HandleEntry, entry string) error {
	idOf := func(i int) string { return entries[i].ID }
	if err := checkIDs(len(entries), idOf, entry); err != nil {
		return err
	}
	return checkDistinct(len(entries), idOf)
}

func checkIDs(count int, idOf func(int) string, entry string) error {
	if count == 0 {
		return Errorf(EmptyBatchRequest, "There should be at least one %s in the request.", entry)
	}
	for i := range count {
		id := idOf(i)
		if !IsIdentifier(id) || len(id) > MaxBatchIDLength {
			return Errorf(InvalidBatchEntryID, "A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most %d letters long.", MaxBatchIDLength)
		}
	}
	return nil
}

func checkDistinct(count int, idOf func(int) string) error {
	if count > MaxBatchEntries {
		// An oversized batch uses a map, because pairwise comparison is quadratic.
		seen := make(map[string]struct{}, count)
		for i := range count {
			id := idOf(i)
			if _, ok := seen[id]; ok {
				return Errorf(BatchEntryIDsNotDistinct, "Id %s repeated.", id)
			}
			seen[id] = struct{}{}
		}
		return Errorf(TooManyEntriesInBatchRequest, "Maximum number of entries per request are %d. You have sent %d.", MaxBatchEntries, count)
	}
	for i := range count {
		for j := range i {
			if id := idOf(i); id == idOf(j) {
				return Errorf(BatchEntryIDsNotDistinct, "Id %s repeated.", id)
			}
		}
	}
	return nil
}
