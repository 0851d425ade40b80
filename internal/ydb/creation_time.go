package ydb

import "time"

// CreationTime returns when the topic with a [TopicID] value was created, on the server's clock. known is false if the
// server does not report that.
func CreationTime(id string) (created time.Time, known bool) {
	step := planStep(id)
	return time.UnixMilli(int64(step)), step > 0
}
