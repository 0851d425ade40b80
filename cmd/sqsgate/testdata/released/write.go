//go:build ignore

// Write has a released binary fill a data directory, and archives it for TestReleasedData:
//
//	go run write*.go PATH/TO/sqsgate COMMIT.zip
//
// The archive holds the directory as data/, and expected.json with what the binary reported about
// its queues, messages, SNS topics and replays. Add an archive for each release, and never replace one.
// write_unfinished.go describes the archives named unfinished-*.zip.
package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

type object = map[string]any

// The types below are those of ../../released_test.go.
type (
	release struct {
		Written time.Time
		Queues  map[string]*queue
		SNS     fanOut
		Replays []replay
	}
	queue struct {
		Attributes, Tags map[string]string
		Messages         []*message
	}
	message struct {
		State         string
		Send          object // the request
		MessageID     string
		Sequence      string `json:",omitempty"`
		Receives      int    `json:",omitempty"`
		ReceiptHandle string `json:",omitempty"`
	}
)

type writer struct {
	release
	dir       string                             // becomes the archive
	addresses struct{ SQS, Admin, Topic string } // of the running binary
}

func main() {
	dir, err := os.MkdirTemp("", "released-")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()
	w := &writer{dir: dir, release: release{Queues: map[string]*queue{}, SNS: fanOut{Deliveries: map[string][]string{}}}}
	if write, found := unfinished[filepath.Base(os.Args[2])]; found {
		write(w)
	} else {
		w.writeRelease()
	}
	w.Written = time.Now().UTC()

	expected, err := json.MarshalIndent(w.release, "", "  ")
	must(errors.Join(err, os.WriteFile(filepath.Join(dir, "expected.json"), expected, 0o600)))
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	must(errors.Join(z.AddFS(os.DirFS(dir)), z.Close(), os.WriteFile(os.Args[2], archive.Bytes(), 0o644)))
}

// writeRelease stores every kind of data. A graceful stop writes snapshots, and the next start moves them into tables.
// That start also records a restore, which changes the IDs of later messages. A kill leaves journal records in the
// write-ahead log.
func (w *writer) writeRelease() {
	w.session(os.Args[1], syscall.SIGTERM, func() { w.fillAll("stopped") })
	must(exec.Command(os.Args[1], "store", "mark-restored", filepath.Join(w.dir, "data")).Run())
	w.session(os.Args[1], syscall.SIGKILL, func() { w.fillAll("killed") })
	if blobs, _ := filepath.Glob(filepath.Join(w.dir, "data", "*.blob")); len(blobs) == 0 {
		panic("the directory has no blob file")
	}
}

// session starts the binary, calls work, and ends the binary with the signal.
func (w *writer) session(binary string, end syscall.Signal, work func()) {
	ready := filepath.Join(w.dir, "ready.json")
	cmd := exec.Command(binary, "serve", "--data-dir", filepath.Join(w.dir, "data"), "--ready-file", ready, "--log-level", "warn",
		"--topicd-write-quota", "enforce", // see slowQueue
		"--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--topic-listen", "127.0.0.1:0")
	cmd.Stderr = os.Stderr
	must(cmd.Start())
	defer func() {
		must(cmd.Process.Signal(end))
		_ = cmd.Wait() // a kill is an error
		must(os.RemoveAll(ready))
	}()
	await("the start", func() bool {
		data, err := os.ReadFile(ready)
		return err == nil && json.Unmarshal(data, &w.addresses) == nil
	})
	work()
}

// fillAll fills queues whose names begin with prefix.
func (w *writer) fillAll(prefix string) {
	w.fill(prefix, "", object{}, 1)
	w.fill(prefix, ".fifo", object{}, 1)
	w.fillShards(prefix+"-sharded", "", object{})
	w.fillShards(prefix+"-sharded", ".fifo", object{"DeduplicationScope": "messageGroup"})
	w.fillSplit(prefix + "-split.fifo")
	w.create(prefix+"-delayed.fifo", object{"DelaySeconds": "400"})
	w.send(prefix+"-delayed.fifo", "delayed", object{})
	w.create(prefix+"-scoped.fifo", object{})
	w.call("SetQueueAttributes", prefix+"-scoped.fifo", object{"Attributes": object{"DeduplicationScope": "messageGroup"}}, nil)
	w.send(prefix+"-scoped.fifo", "visible", object{"MessageDeduplicationId": "shared"})
	w.send(prefix+"-scoped.fifo", "visible", object{"MessageDeduplicationId": "shared"})
	w.create(prefix+"-permitted", object{}) // AddPermission writes a conditional record.
	w.call("AddPermission", prefix+"-permitted", object{"Label": "senders", "AWSAccountIds": []string{"111122223333"}, "Actions": []string{"SendMessage"}}, nil)
	w.send(prefix+"-permitted", "visible", object{})
	w.create(prefix+"-purged", object{})
	w.send(prefix+"-purged", "deleted", object{})
	w.call("PurgeQueue", prefix+"-purged", object{}, nil)
	w.send(prefix+"-purged", "visible", object{})
	w.fillPurges(prefix)
	w.fillBacklogs(prefix)
	w.fillDefaultGroups(prefix)
	w.fillCopies(prefix)
	w.fillRecreated(prefix)
	w.create(prefix+"-gone", object{})
	w.send(prefix+"-gone", "deleted", object{})
	w.call("DeleteQueue", prefix+"-gone", object{}, nil)
	delete(w.Queues, prefix+"-gone")
	slow := []string{w.fillTopic(prefix, ""), w.fillTopic(prefix, ".fifo")}
	w.startReplay(prefix)

	time.Sleep(2 * time.Second) // the counts are approximate
	for name, q := range w.Queues {
		w.call("GetQueueAttributes", name, object{"AttributeNames": []string{"All", "YdbShards", "YdbDefaultGroup"}}, q)
		w.call("ListQueueTags", name, object{}, q)
	}
	w.describeTopics(slow)
	w.describeReplays()
}

// fill creates a queue and its dead-letter queue, with messages in each state. Each round adds two
// messages in flight and a deleted one.
func (w *writer) fill(prefix, suffix string, attributes object, rounds int) {
	name, dlq := prefix+suffix, prefix+"-dlq"+suffix
	w.create(dlq, object{"MessageRetentionPeriod": "1209600"})
	attributes["RedrivePolicy"] = `{"deadLetterTargetArn":"` + queueARN + dlq + `","maxReceiveCount":2}`
	w.create(name, attributes)
	w.call("SetQueueAttributes", name, object{"Attributes": object{"VisibilityTimeout": "45", "MaximumMessageSize": "65536"}}, nil)
	w.call("TagQueue", name, object{"Tags": object{"team": "платежи", "stage": "test", "removed": "soon"}}, nil)
	w.call("UntagQueue", name, object{"TagKeys": []string{"removed"}}, nil)

	for range rounds {
		// The first message stays unfinished, so that the committed offset does not cover the finished ones.
		w.receive(name, w.send(name, "in flight", object{}), 600)
		w.receive(name, w.send(name, "in flight, to delete", object{}), 600)
		w.sendDeleted(name)
	}

	dead := w.send(name, "deleted", object{})
	w.receive(name, dead, 0)
	w.receive(name, dead, 0)
	await("the move to "+dlq, func() bool {
		w.call("ReceiveMessage", name, object{}, nil)
		return w.visible(dlq) == 1
	})
	// The receive count of a dead letter includes the receives from its source.
	w.Queues[dlq].Messages = []*message{{State: "visible", Send: dead.Send, MessageID: dead.MessageID, Receives: dead.Receives}}

	w.receive(name, w.send(name, "visible", object{}), 0)
	w.send(name, "visible", object{})
	if suffix == "" {
		w.send(name, "delayed", object{"DelaySeconds": 400})
	}
}

func (w *writer) create(name string, attributes object) {
	if filepath.Ext(name) == ".fifo" {
		attributes["FifoQueue"] = "true"
	}
	w.call("CreateQueue", "", object{"QueueName": name, "Attributes": attributes}, nil)
	w.Queues[name] = &queue{}
}

func (w *writer) send(name, state string, request object) *message {
	q := w.Queues[name]
	n := strconv.Itoa(len(q.Messages))
	if request["MessageBody"] == nil {
		request["MessageBody"] = "message " + n + " of " + name + " ✓"
	}
	request["MessageAttributes"] = object{
		"text":   object{"DataType": "String", "StringValue": "größe"},
		"number": object{"DataType": "Number.int", "StringValue": n},
		"bytes":  object{"DataType": "Binary", "BinaryValue": []byte{0, 1, 255}},
	}
	if filepath.Ext(name) == ".fifo" {
		if request["MessageDeduplicationId"] == nil {
			request["MessageDeduplicationId"] = "id-" + n
		}
		if request["MessageGroupId"] == nil {
			request["MessageGroupId"] = "group-" + n
		}
	}
	var out struct{ MessageID, SequenceNumber string }
	w.call("SendMessage", name, request, &out)
	m := &message{State: state, Send: request, MessageID: out.MessageID, Sequence: out.SequenceNumber}
	q.Messages = append(q.Messages, m)
	return m
}

func (w *writer) sendDeleted(name string) {
	m := w.send(name, "deleted", object{})
	w.receive(name, m, 600)
	w.call("DeleteMessage", name, object{"ReceiptHandle": m.ReceiptHandle}, nil)
}

// receive receives m, which must be the only visible message, and sets its visibility timeout in seconds.
func (w *writer) receive(name string, m *message, visibility int) {
	var out struct{ Messages []message }
	w.call("ReceiveMessage", name, object{"WaitTimeSeconds": 10}, &out)
	if len(out.Messages) != 1 || out.Messages[0].MessageID != m.MessageID {
		panic(fmt.Sprintf("received %+v from %s, want %s", out.Messages, name, m.MessageID))
	}
	m.Receives, m.ReceiptHandle = m.Receives+1, out.Messages[0].ReceiptHandle
	w.call("ChangeMessageVisibility", name, object{"ReceiptHandle": m.ReceiptHandle, "VisibilityTimeout": visibility}, nil)
}

func (w *writer) call(action, name string, params object, out any) {
	all := object{}
	if name != "" {
		all["QueueUrl"] = "http://" + w.addresses.SQS + "/000000000000/" + name
	}
	for key, value := range params {
		all[key] = value
	}
	body, err := json.Marshal(all)
	must(err)
	request, err := http.NewRequest(http.MethodPost, "http://"+w.addresses.SQS, bytes.NewReader(body))
	must(err)
	request.Header.Set("Content-Type", "application/x-amz-json-1.0")
	request.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	if body = send(action, request); out != nil && len(body) > 0 {
		must(json.Unmarshal(body, out))
	}
}

// admin calls the admin API for a path below /api/queues/.
func (w *writer) admin(method, path string, out any) {
	request, err := http.NewRequest(method, "http://"+w.addresses.Admin+"/api/queues/"+path, nil)
	must(err)
	must(json.Unmarshal(send(path, request), out))
}

// forgetCounts removes the message counts of a queue that is still being written to.
func (w *writer) forgetCounts(name string) {
	maps.DeleteFunc(w.Queues[name].Attributes, func(key, _ string) bool { return strings.HasPrefix(key, "Approximate") })
}

func send(action string, request *http.Request) []byte {
	response, err := http.DefaultClient.Do(request)
	must(err)
	body, err := io.ReadAll(response.Body)
	must(errors.Join(err, response.Body.Close()))
	if response.StatusCode >= http.StatusMultipleChoices {
		panic(fmt.Sprintf("%s: %s", action, body))
	}
	return body
}

func await(what string, done func() bool) {
	for deadline := time.Now().Add(20 * time.Second); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			panic("timed out waiting for " + what)
		}
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
