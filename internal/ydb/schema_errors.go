package ydb

import (
	"errors"
	"slices"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// The status of a failed schema operation does not identify its cause, so these predicates read its
// text. Older servers pass on the scheme tablet's reason. Newer ones give only the name of the tablet's
// status (ydb/core/persqueue/public/schema/schema_operation.cpp, ReplyError).

// OverLimit reports whether err says that the database has no room for more paths, shards or partitions.
func OverLimit(err error) bool {
	// The leading spaces prevent a match inside a quoted path, which contains no spaces.
	return hasIssue(err, Ydb.StatusIds_PRECONDITION_FAILED, " limit", " StatusResourceExhausted")
}

// OverSchemaQuota reports whether err says that the database's quota of schema operations is spent.
// YDB also returns OVERLOADED while a path is being modified.
func OverSchemaQuota(err error) bool {
	return hasIssue(err, Ydb.StatusIds_OVERLOADED, "schema operations", " StatusQuotaExceeded")
}

// DiskFull reports whether the embedded topic server has rejected a request for lack of disk space. It does so
// only after it has tried to free some, so an immediate retry is of no use.
func DiskFull(err error) bool { return hasIssue(err, Ydb.StatusIds_OVERLOADED, " Disk is full") }

// OverConsumerLimit reports whether err says that a topic may have no more consumers, by YDB's own limit
// or by an administrator's (schema/validation.cpp, ValidateConsumersConfig).
func OverConsumerLimit(err error) bool {
	return hasIssue(err, Ydb.StatusIds_BAD_REQUEST, "read rules count cannot be more", "Count of consumers with service type")
}

// Conflict reports whether AlterTopic failed because the topic changed after the server had read it.
// Nothing was applied, and the call can be repeated.
func Conflict(err error) bool {
	return hasIssue(err, Ydb.StatusIds_PRECONDITION_FAILED, "in ApplyIf section", " StatusPreconditionFailed")
}

// SettingsRejected reports whether the server rejected the settings, in which case other settings may succeed. Trying
// them is free, because YDB validates settings before the request counts against the schema quota. Any other failure
// may have used the quota, and would recur with other settings.
func SettingsRejected(err error) bool {
	return Is(err, Ydb.StatusIds_BAD_REQUEST) && !OverConsumerLimit(err)
}

// hasIssue reports whether err has the status and any of the phrases, ignoring letter case.
func hasIssue(err error, code Ydb.StatusIds_StatusCode, phrases ...string) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Code != code {
		return false
	}
	issues := " " + strings.ToLower(e.Issues)
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(issues, strings.ToLower(phrase)) })
}

// schemeStatus returns the correct status for an error text from a newer server. Some revisions send all of these
// texts with BAD_REQUEST, which would turn a temporary condition into a permanent rejection.
func schemeStatus(code Ydb.StatusIds_StatusCode, issues string) Ydb.StatusIds_StatusCode {
	switch _, name, _ := strings.Cut(issues, "Failed to execute operation: "); name {
	case "StatusResourceExhausted", "StatusPreconditionFailed":
		return Ydb.StatusIds_PRECONDITION_FAILED
	case "StatusQuotaExceeded", "StatusMultipleModifications":
		return Ydb.StatusIds_OVERLOADED
	}
	return code
}
