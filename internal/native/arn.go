package native

import "strings"

// CloudARN returns the ARN of a self-hosted YDB's queue in the spelling of Yandex Cloud, and any other text
// unchanged. YDB accepts both spellings. Release 0.6 reads only the cloud's, so redrive policies store that one.
func CloudARN(arn string) string {
	if rest, ok := strings.CutPrefix(arn, "yrn:ya:sqs:"); ok {
		return "yrn:yc:ymq:" + rest
	}
	return arn
}
