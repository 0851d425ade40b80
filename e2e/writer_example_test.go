//go:build e2e

package e2e

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
)

// TestWriterExample runs examples/writer with and without -group. Its writers share their groups
// with SQS sends, while they restart and the topic grows from one partition to sixteen.
func TestWriterExample(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, embedded)
	program := filepath.Join(t.TempDir(), "writer")
	if out, err := exec.Command("go", "-C", "../examples", "build", "-o", program, "./writer").CombinedOutput(); err != nil {
		t.Fatalf("building the example: %v\n%s", err, out)
	}

	for _, kind := range []string{"group", "keyed"} {
		t.Run(kind, func(t *testing.T) {
			s := &sharedGroups{t: t, d: d, program: program, topic: kind + ".fifo", keyed: kind == "keyed", want: map[string][]string{}}
			s.queue = d.Actions(t, jsonProtocol).Create(t, s.topic, attributes{"ContentBasedDeduplication": "true"})

			s.startWriters()
			s.writeAndSend()
			for _, active := range []int{2, 8} { // The second step is two splits in a row.
				s.splitInto(active)
				s.writeAndSend()
			}
			s.stopWriters()

			s.splitInto(16)
			s.startWriters()
			s.writeAndSend()
			s.stopWriters()

			if diff := cmp.Diff(s.want, s.receiveAll()); diff != "" {
				t.Errorf("the messages of each group (-want +got):\n%s", diff)
			}
			s.queue.WantNone(0)
		})
	}
}

// sharedGroups is a FIFO queue whose groups get messages from both the example and SQS.
type sharedGroups struct {
	t              *testing.T
	d              *Deployment
	queue          *Queue
	program, topic string
	keyed          bool

	writers []*exampleWriter
	stored  int
	// want has the attribute "origin" and the body of each message, by group.
	want map[string][]string
}

func (*sharedGroups) groups() []string { return strings.Fields("a b c d e f g h") }

func (s *sharedGroups) startWriters() {
	args := []string{"-ydb", s.d.TopicDSN(), "-topic", s.topic}
	if s.keyed {
		s.writers = append(s.writers, startExampleWriter(s.t, s.program, args))
		return
	}

	for _, group := range s.groups() {
		s.writers = append(s.writers, startExampleWriter(s.t, s.program, append(args, "-group", group)))
	}
}

func (s *sharedGroups) stopWriters() {
	for _, w := range s.writers {
		w.stop(s.t)
	}
	s.writers = nil
}

func (s *sharedGroups) splitInto(active int) {
	_, err := s.queue.SetQueueAttributes(s.t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl: s.queue.URL, Attributes: attributes{"YdbMinActivePartitions": strconv.Itoa(active)},
	})
	testcheck.Must(s.t, err)

	db := s.d.YDB(s.t)
	testcheck.Eventually(s.t, 20*time.Second, "the splits", func() bool {
		return partitions(s.t.Context(), s.t, db, s.topic) == 2*active-1
	})
}

// writeAndSend alternates between the two APIs in each group.
func (s *sharedGroups) writeAndSend() {
	for range 2 {
		for i, group := range s.groups() {
			line := s.expect(group, "checkout")
			if s.keyed {
				line = group + " " + line
			}
			s.writerOf(i).write(s.t, line)
		}

		for i, group := range s.groups() {
			s.writerOf(i).awaitStored(s.t)
			s.queue.Send(s.expect(group, ""), inGroup(group, ""))
		}
	}
}

func (s *sharedGroups) writerOf(group int) *exampleWriter { return s.writers[group%len(s.writers)] }

// expect returns the next body of a group.
func (s *sharedGroups) expect(group, origin string) string {
	s.stored++
	body := strconv.Itoa(s.stored)
	s.want[group] = append(s.want[group], origin+":"+body)
	return body
}

func (s *sharedGroups) receiveAll() map[string][]string {
	got := map[string][]string{}
	for received := 0; received < s.stored; {
		batch := s.queue.ReceiveAll(1)
		for _, m := range batch {
			group := m.Attributes["MessageGroupId"]
			origin := aws.ToString(m.MessageAttributes["origin"].StringValue)
			got[group] = append(got[group], origin+":"+*m.Body)
		}

		s.queue.Delete(batch...)
		received += len(batch)
	}
	return got
}

// exampleWriter is a process of examples/writer. The program bounds each of its calls.
type exampleWriter struct {
	cmd    *exec.Cmd
	input  io.WriteCloser
	output *bufio.Scanner
}

func startExampleWriter(t *testing.T, program string, args []string) *exampleWriter {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = t.Output()
	input, err := cmd.StdinPipe()
	testcheck.Must(t, err)
	output, err := cmd.StdoutPipe()
	testcheck.Must(t, err)

	endWithTests(cmd)
	testcheck.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // stop reports the status, unless the test has failed earlier
	return &exampleWriter{cmd: cmd, input: input, output: bufio.NewScanner(output)}
}

func (w *exampleWriter) write(t *testing.T, line string) {
	t.Helper()
	_, err := fmt.Fprintln(w.input, line)
	testcheck.Must(t, err)
}

// awaitStored returns once the next line is stored.
func (w *exampleWriter) awaitStored(t *testing.T) {
	t.Helper()
	if !w.output.Scan() {
		t.Fatalf("the writer has exited: %v", w.cmd.Wait())
	}
}

func (w *exampleWriter) stop(t *testing.T) {
	t.Helper()
	testcheck.Must(t, w.input.Close())
	testcheck.Must(t, w.cmd.Wait())
}
