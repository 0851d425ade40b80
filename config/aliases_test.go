package config

import (
	"strings"
	"testing"
)

func TestRenamedSettingsAcceptBothNames(t *testing.T) {
	for _, word := range []string{"response", "answer"} {
		upper := strings.ToUpper(word)
		for _, tc := range []struct {
			args, env []string
			file      string
		}{
			{args: []string{"--limits-" + word + "-bytes=300MiB", "--receive-max-" + word + "-bytes=9MiB"}},
			{
				env:  []string{"SQSGATE_LIMITS_" + upper + "_BYTES=300MiB", "SQSGATE_RECEIVE_MAX_" + upper + "_BYTES=9MiB"},
				file: "limits: {response_bytes: 1GiB}\nreceive: {max_answer_bytes: 10MiB}", // Variables override either name.
			},
			{file: "limits: {" + word + "_bytes: 300MiB}\nreceive: {max_" + word + "_bytes: 9MiB}"},
		} {
			c, _, err := parse(t, append(tc.args, "--config={file}"), tc.env, tc.file)
			if err != nil || c.Limits.AnswerBytes != 300<<20 || c.Receive.MaxAnswerBytes != 9<<20 {
				t.Errorf("%v: got %s and %s, %v; want 300MiB and 9MiB", tc, c.Limits.AnswerBytes, c.Receive.MaxAnswerBytes, err)
			}
		}
	}
}

func TestRenamedSettingUnderBothNames(t *testing.T) {
	c, r, err := parse(t, nil, []string{"SQSGATE_LIMITS_ANSWER_BYTES=1GiB", "SQSGATE_LIMITS_RESPONSE_BYTES=2GiB", "SQSGATE_RECEIVE_MAX_ANSWER_BYTES=1"}, "")
	if err != nil || c.Limits.AnswerBytes != 2<<30 {
		t.Errorf("got %s, %v; want the 2GiB of the current name", c.Limits.AnswerBytes, err)
	}
	if source := r.Source(&Error{Key: "receive-max-response-bytes"}); source != "SQSGATE_RECEIVE_MAX_ANSWER_BYTES" {
		t.Errorf("the source is %q, want the variable that was set", source)
	}
	_, _, err = parse(t, []string{"--config={file}"}, nil, "limits:\n  answer_bytes: 1GiB\n  response_bytes: 2GiB")
	if err == nil || !strings.Contains(err.Error(), "line 3") || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("got %v, want an error that names both lines", err)
	}
}
