package mixed_test

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

const libraryQueue, libraryTopic = "orders.fifo", "/local/orders.fifo"

// library is a FIFO queue with a writer of package topicclient.
type library struct {
	*teststack.Stack
	server *testserver.Server
	db     *sdk.Driver
	writer *topicclient.Writer
	url    string
}

func runLibrary(t *testing.T, opts teststack.Options, compression topicclient.Compression, attributes object, test func(t *testing.T, l library)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		serverOptions := topicd.Options{Profile: opts.Profile}
		if opts.Server != nil {
			opts.Server(&serverOptions)
		}
		server := testserver.Start(t, serverOptions)
		opts.SharedServer = server
		s := teststack.New(t, opts)

		attributes["FifoQueue"] = "true"
		attributes["ContentBasedDeduplication"] = "true"
		l := library{Stack: s, server: server, url: s.CreateQueue(libraryQueue, attributes), db: openSDK(t, server)}
		defer closeSDK(t, l.db)

		var err error
		l.writer, err = topicclient.OpenWriter(t.Context(), topicclient.WriterOptions{Driver: l.db, Topic: libraryQueue, Compression: compression})
		testcheck.Must(t, err)
		defer closeSDK(t, l.writer)
		test(t, l)
	})
}

// openWriter opens another writer, which the caller closes. The driver and the topic default to those of the library.
func (l library) openWriter(opts topicclient.WriterOptions) *topicclient.Writer {
	l.T.Helper()
	if opts.Driver == nil {
		opts.Driver = l.db
	}
	if opts.Topic == "" {
		opts.Topic = libraryQueue
	}
	w, err := topicclient.OpenWriter(l.T.Context(), opts)
	testcheck.Must(l.T, err)
	return w
}

// within returns a context with a deadline.
func (l library) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(l.T.Context(), d)
	l.T.Cleanup(cancel)
	return ctx
}

// wantError checks that err matches all the targets.
func wantError(t *testing.T, err error, targets ...error) {
	t.Helper()
	for _, target := range targets {
		if !errors.Is(err, target) {
			t.Errorf("got %v, want an error that matches %q", err, target)
		}
	}
}

func event(group, body string) topicclient.Message {
	return topicclient.Message{GroupID: group, Body: []byte(body)}
}

// drainByGroup returns the decoded bodies of each group, in the order of their delivery.
func (l library) drainByGroup() map[string][]string {
	got := map[string][]string{}
	for range 1000 {
		messages := l.Receive(l.url, object{"AttributeNames": []string{"All"}})
		if len(messages) == 0 {
			break
		}
		for _, m := range messages {
			system := teststack.Nested(m, "Attributes")
			encoding, _ := system["BodyEncoding"].(string)
			body, err := codec.Decode(teststack.Text(m["Body"]), encoding)
			testcheck.Must(l.T, err)

			group := teststack.Text(system["MessageGroupId"])
			got[group] = append(got[group], string(body))
			l.Call("DeleteMessage", object{"QueueUrl": l.url, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
	return got
}

func (l library) wantByGroup(want map[string][]string) {
	l.T.Helper()
	if diff := cmp.Diff(want, l.drainByGroup()); diff != "" {
		l.T.Errorf("the bodies of each group (-want +got):\n%s", diff)
	}
}

// storedBodies returns the data of a topic's records. Those of a parent partition come before those of its children.
func (l library) storedBodies(topic string) (bodies []string) {
	d, err := ydb.Describe(l.T.Context(), l.Conn.Topics(), ydb.DescribeRequest{Path: topic})
	testcheck.Must(l.T, err)
	for id := range int64(len(d.Partitions)) {
		for _, m := range l.ReadRecords(topic, id) {
			bodies = append(bodies, string(m.Data))
		}
	}
	return bodies
}

func (l library) activePartitions() int {
	d, err := ydb.Describe(l.T.Context(), l.Conn.Topics(), ydb.DescribeRequest{Path: libraryTopic})
	testcheck.Must(l.T, err)
	return teststack.ActivePartitions(d)
}

func TestLibraryMessageReachesSQSClients(t *testing.T) {
	t.Parallel()
	body := strings.Repeat("paid ", 100)
	for compression, encoding := range map[topicclient.Compression]any{topicclient.Uncompressed: nil, topicclient.Gzip: "gzip", topicclient.Zstd: "zstd"} {
		runLibrary(t, teststack.Options{}, compression, object{"DelaySeconds": "60"}, func(t *testing.T, l library) {
			testcheck.Must(t, l.writer.Write(t.Context(), topicclient.Message{
				Body: []byte(body), GroupID: "customer-17", DeduplicationID: "event-1",
				Attributes:     map[string]string{"tenant": "acme", "total": "12.5", "hash": "\x00\x01"},
				AttributeTypes: map[string]string{"total": "Number"},
			}))
			stored := l.ReadRecords(libraryTopic, 0)[0]
			if compressed := len(stored.Data) < len(body); compressed != (encoding != nil) {
				t.Errorf("%v: %d of %d bytes are stored", encoding, len(stored.Data), len(body))
			}
			if codec.MayBeSend(codec.Record{ProducerID: stored.ProducerID}) {
				t.Errorf("queues take the producer %s for a gateway", stored.ProducerID)
			}

			testcheck.Elapse(time.Minute)
			m := l.Receive(l.url, object{"AttributeNames": []string{"All"}, "MessageAttributeNames": []string{"All"}})[0]
			system := teststack.Nested(m, "Attributes")
			got := []any{system["BodyEncoding"], system["MessageGroupId"], system["MessageDeduplicationId"], m["MessageAttributes"]}
			want := []any{encoding, "customer-17", "event-1", object{
				"tenant": object{"DataType": "String", "StringValue": "acme"},
				"total":  object{"DataType": "Number", "StringValue": "12.5"},
				"hash":   object{"DataType": "Binary", "BinaryValue": "AAE="},
			}}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("the received message (-want +got):\n%s", diff)
			}
		})
	}
}

// Each fault strikes while a call's messages are stored but not acknowledged, or sent but not stored.
func TestLibraryKeepsOrderThroughSplitsAndReconnections(t *testing.T) {
	t.Parallel()
	for _, profile := range []topicd.Profile{topicd.ProfileNewest, "25.1", "cloud"} {
		runLibrary(t, teststack.Options{Profile: profile, Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
			defer l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
				if init := request.GetInitRequest(); init != nil && init.GetPartitioning() == nil {
					t.Errorf("%s: a session names no partition: %v", profile, init)
				}
				return topicd.Fault{}
			})()

			want := map[string][]string{}
			next := func(group string) string {
				want[group] = append(want[group], fmt.Sprint(group, "-", len(want[group])))
				return want[group][len(want[group])-1]
			}
			groups := strings.Fields("a b c d e f g h")
			for _, split := range []int64{-1, 0, -1, 1, 2, 3} {
				for _, lose := range []func(topicd.Passing) topicd.Fault{teststack.DropAcks(libraryTopic), dropWrites} {
					var events []topicclient.Message
					for i := range 3 * len(groups) {
						group := groups[i%len(groups)]
						events = append(events, event(group, next(group)))
					}

					restore := l.Control.Intercept(lose)
					written := make(chan error, 1)
					go func() { written <- l.writer.Write(t.Context(), events...) }()
					testcheck.Elapse(time.Second)
					if len(written) > 0 {
						t.Fatalf("%s: Write has returned %v without an acknowledgement", profile, <-written)
					}
					if split >= 0 {
						testcheck.Must(t, l.Control.Split(libraryTopic, split))
						split = -1
					}
					l.Control.KillSessions(libraryTopic)
					restore()
					testcheck.Must(t, <-written)

					for _, group := range groups {
						l.CallWithRetries("SendMessage", object{"QueueUrl": l.url, "MessageGroupId": group, "MessageBody": next(group)})
					}
				}
			}

			l.wantByGroup(want)
			l.wantGroupsInTheirPartitions()
		})
	}
}

func (l library) wantGroupsInTheirPartitions() {
	d, err := ydb.Describe(l.T.Context(), l.Conn.Topics(), ydb.DescribeRequest{Path: libraryTopic})
	testcheck.Must(l.T, err)
	for _, p := range d.Partitions {
		for _, m := range l.ReadRecords(libraryTopic, p.ID) {
			group := m.Metadata[0].GetValue()
			hash := md5.Sum(group)
			if bytes.Compare(hash[:], p.From) < 0 || (len(p.To) > 0 && bytes.Compare(hash[:], p.To) >= 0) {
				l.T.Errorf("partition %d has a message of group %s, which is outside its key range", p.ID, group)
			}
		}
	}
}

func dropWrites(p topicd.Passing) topicd.Fault {
	request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
	return topicd.Fault{Drop: p.Path == libraryTopic && request.GetWriteRequest() != nil}
}

func TestLibraryWriteCanBeRepeatedAfterATimeout(t *testing.T) {
	t.Parallel()
	for _, profile := range []topicd.Profile{topicd.ProfileNewest, "25.1"} {
		runLibrary(t, teststack.Options{Profile: profile}, topicclient.Gzip, object{}, func(t *testing.T, l library) {
			paid := topicclient.Message{GroupID: "a", DeduplicationID: "1", Body: []byte("paid")}
			resume := l.Control.HoldAcks(libraryTopic)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := l.writer.Write(ctx, paid); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, topicclient.ErrNotWritten) {
				t.Errorf("%s: got %v, want a timeout with an unknown outcome", profile, err)
			}
			resume()
			testcheck.Must(t, l.writer.Write(t.Context(), paid, event("a", "shipped")))
			l.wantByGroup(map[string][]string{"a": {"paid", "shipped"}})
		})
	}
}

const librarySpeed = 128 << 10

// backlog returns messages of 100 groups that take a partition the given number of seconds.
func backlog(seconds int) (events []topicclient.Message) {
	const size = 16 << 10
	for i := range seconds * librarySpeed / size {
		events = append(events, event(fmt.Sprint("customer-", i%100), strings.Repeat(".", size)))
	}
	return events
}

func TestLibraryWriterAloneSplitsASaturatedQueue(t *testing.T) {
	t.Parallel()
	attributes := object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(librarySpeed)}
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, attributes, func(t *testing.T, l library) {
		var mu sync.Mutex
		producers := map[string]bool{}
		defer l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
			if init := request.GetInitRequest(); init != nil && p.Path == libraryTopic && init.GetPartitionId() == 0 {
				mu.Lock()
				defer mu.Unlock()
				producers[init.GetProducerId()] = true
			}
			return topicd.Fault{}
		})()

		for began := time.Now(); l.activePartitions() < 3; {
			if time.Since(began) > 3*time.Minute {
				t.Fatalf("the queue has %d partitions, want at least 3", l.activePartitions())
			}
			testcheck.Must(t, l.writer.Write(t.Context(), backlog(10)...))
		}
		if len(producers) != 2 {
			t.Errorf("the first partition had %d producers, want 2", len(producers))
		}
	})
}

func TestLibraryWriterDoesNotStarveSQSSenders(t *testing.T) {
	t.Parallel()
	for _, callers := range []int{1, 160} {
		attributes := object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(librarySpeed), "YdbMaxActivePartitions": "1"}
		runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, attributes, func(t *testing.T, l library) {
			ctx, cancel := context.WithTimeout(t.Context(), 22*time.Second) // Most callers need over 80% of this time.
			defer cancel()
			var writers sync.WaitGroup
			defer writers.Wait()
			for events := range slices.Chunk(backlog(20), len(backlog(20))/callers) {
				writers.Go(func() {
					if err := l.writer.Write(ctx, events...); err != nil {
						t.Errorf("%d callers: %v", callers, err)
					}
				})
			}

			for i := range 3 {
				testcheck.Elapse(3 * time.Second)
				began := time.Now()
				l.Call("SendMessage", object{"QueueUrl": l.url, "MessageGroupId": "sqs", "MessageBody": fmt.Sprint(i)})
				if took := time.Since(began); took > time.Second {
					t.Errorf("%d callers: a send took %v, want at most 1s", callers, took)
				}
			}
		})
	}
}

// The calls together exceed what the writer queues for the first partition. Their messages for that partition are
// rejected and repeated, but not their last message, which is for the second partition.
func TestLibraryWriteWaitsWhileItsQueueIsFull(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{"YdbMinActivePartitions": "2"}, func(t *testing.T, l library) {
		const callers = 75
		full, other := teststack.GroupInShard(0, 2), teststack.GroupInShard(1, 2)
		padding := strings.Repeat(".", 120<<10)
		resume := l.Control.HoldAcks(libraryTopic)
		var writers sync.WaitGroup
		want := map[string]string{}
		for caller := range callers {
			var events []topicclient.Message
			for i := range 4 {
				events = append(events, event(full, fmt.Sprintf("%02d%d%s", caller, i, padding)))
			}
			events = append(events, event(other, fmt.Sprintf("%02d4", caller)))
			want[fmt.Sprintf("%02d", caller)] = "01234"
			writers.Go(func() {
				if err := l.writer.Write(t.Context(), events...); err != nil {
					t.Errorf("call %d: %v", caller, err)
				}
			})
		}
		testcheck.Elapse(time.Second)
		resume()
		writers.Wait()

		got := map[string]string{}
		for _, m := range append(l.ReadRecords(libraryTopic, 0), l.ReadRecords(libraryTopic, 1)...) {
			got[string(m.Data[:2])] += string(m.Data[2:3])
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the stored messages of each call (-want +got):\n%s", diff)
		}
	})
}

func TestLibraryRejectsABadCallAsAWhole(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		eleven, numbers := map[string]string{}, map[string]string{}
		for i := range 11 {
			eleven[fmt.Sprint("a", i)] = "1"
			numbers[fmt.Sprint("a", i)] = "Number"
		}
		one := map[string]string{"total": "much"}
		for cause, bad := range map[string]topicclient.Message{
			"GroupID is required":     {},
			"MessageGroupId can only": {GroupID: "a b"},
			"MessageDeduplicationId":  {GroupID: "a", DeduplicationID: strings.Repeat("x", 129)},
			"has 1048577 bytes":       {GroupID: "a", Body: make([]byte, 1<<20+1)},
			"at most ten attributes":  {GroupID: "a", Attributes: eleven, AttributeTypes: numbers},
			"name 'a b' is invalid":   {GroupID: "a", Attributes: map[string]string{"a b": "v"}},
			"non-empty value":         {GroupID: "a", Attributes: map[string]string{"a": ""}},
			"'total' to a number":     {GroupID: "a", Attributes: one, AttributeTypes: map[string]string{"total": "Number"}},
		} {
			err := l.writer.Write(t.Context(), event("a", "valid"), bad)
			if !errors.Is(err, topicclient.ErrNotWritten) || !strings.Contains(err.Error(), "message 1: ") || !strings.Contains(err.Error(), cause) {
				t.Errorf("got %v, want ErrNotWritten for message 1 with %q", err, cause)
			}
		}

		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		if err := l.writer.Write(cancelled, event("a", "late")); !errors.Is(err, topicclient.ErrNotWritten) || !errors.Is(err, context.Canceled) {
			t.Errorf("with a cancelled context: got %v, want ErrNotWritten", err)
		}

		largest := strings.Repeat("x", 1<<20)
		testcheck.Must(t, l.writer.Write(t.Context(), event("a", ""), event("a", largest)))
		l.wantByGroup(map[string][]string{"a": {"", largest}})
	})
}

func TestLibraryFailsAtOnceIfWaitingCannotHelp(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		wantFailure := func(err error, cause string) {
			t.Helper()
			if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("got %v, want a prompt error with %q", err, cause)
			}
		}
		for cause, opts := range map[string]topicclient.WriterOptions{
			"Driver is required":                   {Topic: libraryQueue},
			"Topic is required":                    {Driver: l.db},
			"BufferBytes must not be negative":     {Driver: l.db, Topic: libraryQueue, BufferBytes: -1},
			"MaxSessions must not be negative":     {Driver: l.db, Topic: libraryQueue, MaxSessions: -1},
			"Compression is 3":                     {Driver: l.db, Topic: libraryQueue, Compression: 3},
			"/local/missing: topic does not exist": {Driver: l.db, Topic: "missing"},
		} {
			_, err := topicclient.OpenWriter(ctx, opts)
			wantFailure(err, cause)
		}

		l.Control.Fail("StreamWrite", 1, Ydb.StatusIds_UNAUTHORIZED)
		wantFailure(l.writer.Write(ctx, event("a", "1")), "permission denied")
		l.LimitCodecs(libraryTopic, codec.Raw)
		wantFailure(l.writer.Write(ctx, event("a", "2")), "codec")
		closeSDK(t, l.writer)
		wantFailure(l.writer.Write(ctx, event("a", "3")), "closed")
	})
}
