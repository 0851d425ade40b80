package broker

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// forwarded returns err as another gateway receives it.
func forwarded(t *testing.T, err error) error {
	t.Helper()
	o := outcome{err: err}
	a := attempt{op: operation{kind: opPurge}}
	got, failure := a.decode(marshalOutcome(t, o.wire()))
	testcheck.Must(t, failure)
	return got.err
}

// errorOfEachClass has an example of each class, with details where the class has them.
func errorOfEachClass() [Classes]error {
	badRequest := &ydb.Error{Code: Ydb.StatusIds_BAD_REQUEST, Issues: "reason"}
	return [Classes]error{
		Internal:           errors.New("unlisted"),
		Unavailable:        catalog.ErrUnavailable,
		Overloaded:         partition.ErrOverloaded,
		Throttled:          partition.ErrThrottled,
		NotFound:           catalog.ErrNotFound,
		SharedConsumer:     &catalog.SharedConsumerError{Consumer: "consumer", Topic: "topic"},
		ServerLimit:        &catalog.LimitError{Limit: "queues", Value: 5},
		DatabaseLimit:      errors.Join(catalog.ErrDatabaseLimit, badRequest),
		DiskFull:           &ydb.Error{Code: Ydb.StatusIds_OVERLOADED, Issues: "Disk is full"},
		SchemaQuota:        &ydb.Error{Code: Ydb.StatusIds_OVERLOADED, Issues: "too many schema operations"},
		DeduplicationLimit: consumer.ErrThrottled,
		InFlightLimit:      consumer.ErrOverLimit,
		ReadOnly:           partition.ErrReadOnly,
		MessageRejected:    errors.Join(partition.ErrRejected, badRequest),
		MetadataTooLarge:   codec.ErrMetadataTooLarge,
		SettingsRejected:   errors.Join(catalog.ErrRejected, badRequest),
		PathRejected:       errors.Join(catalog.ErrRejected, &ydb.Error{Code: Ydb.StatusIds_SCHEME_ERROR, Issues: "reason"}),
		EntryRejected:      catalog.ErrRejected,
		AttributesRejected: &catalog.AttributeError{Reason: "reason"},
		ShardsRejected:     &catalog.ShardsError{Reason: "reason"},
		InvalidName:        catalog.ErrInvalidName,
	}
}

func TestForwardedErrorKeepsItsClassAndDetails(t *testing.T) {
	t.Parallel()
	var causes []error
	for class, example := range errorOfEachClass() {
		if got, _ := Classify(example); got != Class(class) {
			t.Fatalf("the example of class %d is %v, which has class %d", class, example, got)
		}
		causes = append(causes, example)
	}
	for i, row := range errorTable {
		if row.sentinel != nil {
			causes = append(causes, row.sentinel)
		}
		if !slices.ContainsFunc(causes, row.matches) {
			t.Errorf("no example matches row %d, of class %d", i, row.class)
		}
	}

	for _, cause := range causes {
		for _, err := range []error{cause, errors.Join(partition.ErrUnavailable, cause), &consumer.UnmovableError{Reason: cause}} {
			wantClass, wantDetails := Classify(err)
			direct := forwarded(t, err)
			for route, got := range map[string]error{"directly": direct, "through a relay": forwarded(t, direct)} {
				if class, details := Classify(got); class != wantClass || !slices.Equal(details, wantDetails) {
					t.Errorf("%q arrives %s with class %d and %q, want %d and %q", err, route, class, details, wantClass, wantDetails)
				}
			}
		}
	}
}

func TestForwardedErrorKeepsItsSentinel(t *testing.T) {
	t.Parallel()
	for _, row := range errorTable {
		if row.code == 0 {
			continue
		}
		sent := fmt.Errorf("a detail: %w", row.sentinel)
		if got := forwarded(t, sent); !errors.Is(got, row.sentinel) || retryable(got) != retryable(sent) {
			t.Errorf("%q arrives as %v", sent, got)
		}
	}

	rejection := forwarded(t, &consumer.UnmovableError{Reason: partition.ErrReadOnly})
	if !errors.As(rejection, new(*consumer.UnmovableError)) {
		t.Errorf("a rejected move arrives as %v", rejection)
	}
	if got := forwarded(t, errorOfEachClass()[DiskFull]); !ydb.DiskFull(got) || retryable(got) {
		t.Errorf("a full disk arrives as %v", got)
	}
	if got := forwarded(t, errors.Join(partition.ErrDenied, partition.ErrUnavailable)); !retryable(got) {
		t.Errorf("%v is not retried", got)
	}
}

func TestErrorOfALaterReleaseIsUnavailable(t *testing.T) {
	t.Parallel()
	err := decodeError(&forward.Error{Of: 999, Class: new(uint8(Classes))})
	if class, _ := Classify(err); class != Unavailable || !retryable(err) {
		t.Errorf("%v has class %d", err, class)
	}
}

// Callers test these errors with errors.Is, which fails for a forwarded error without a peer code.
func TestEachErrorOfAQueueOwnerHasAPeerCode(t *testing.T) {
	t.Parallel()
	withoutCode := []string{
		"consumer.ErrUnavailable",                 // It stands for every error without a code.
		"partition.ErrReadOnly", "ErrUndelivered", // They wrap a sentinel, and no caller needs more after a hop.
		"partition.ErrSkipped", "partition.ErrReplaced", // Only applications get them.
	}
	table, err := os.ReadFile("error_table.go")
	testcheck.Must(t, err)

	for prefix, dir := range map[string]string{"": ".", "consumer.": "../../consumer", "partition.": "../../partition"} {
		for _, name := range exportedErrors(t, dir) {
			row := regexp.MustCompile(`sentinel: ` + regexp.QuoteMeta(prefix+name) + `,.* code: `)
			if !row.Match(table) && !slices.Contains(withoutCode, prefix+name) {
				t.Errorf("errorTable has no row with a code for %s", prefix+name)
			}
		}
	}
}

// exportedErrors returns the names of the exported sentinels of the package in dir.
func exportedErrors(t *testing.T, dir string) (names []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	testcheck.Must(t, err)

	declaration := regexp.MustCompile(`(?m)^(?:var |\t)(Err[A-Z]\w*) +=`)
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		testcheck.Must(t, err)
		for _, found := range declaration.FindAllSubmatch(source, -1) {
			names = append(names, string(found[1]))
		}
	}

	if len(names) == 0 {
		t.Fatalf("%s declares no errors", dir)
	}
	return names
}
