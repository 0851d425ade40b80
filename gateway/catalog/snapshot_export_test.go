package catalog

import "time"

// AssumeLogRetention makes a running catalog act as if the server kept the records of its log for the given time. Such
// servers keep them for at least a week, which is too long for a quick test.
func (c *Catalog) AssumeLogRetention(kept time.Duration) { c.logKept.Store(int64(kept)) }
