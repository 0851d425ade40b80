package teststack

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"

	"sqsgate/internal/testing/testcheck"
)

// TopicARNPrefix followed by an SNS topic's name is the topic's ARN.
const TopicARNPrefix = "arn:aws:sns:us-east-1:000000000000:"

// SNSRequest returns an SNS request. params alternate between names and values.
func (s *Stack) SNSRequest(action string, params ...string) *http.Request {
	form := url.Values{"Action": {action}, "Version": {"2010-03-31"}}
	for pair := range slices.Chunk(params, 2) {
		form.Set(pair[0], pair[1])
	}

	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, "http://127.0.0.1:9324/", strings.NewReader(form.Encode()))
	testcheck.Must(s.T, err)

	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.RequestURI, r.RemoteAddr = "/", "192.0.2.1:1"
	return r
}

// SNSResponse is a response with the texts of its XML elements by name.
type SNSResponse struct {
	Status    int
	Namespace string
	Texts     map[string][]string
}

// Text returns the texts of all elements with the name, separated by commas.
func (r SNSResponse) Text(name string) string { return strings.Join(r.Texts[name], ",") }

// Outcome returns the status, followed by the code and the message of an error.
func (r SNSResponse) Outcome() string {
	return strings.TrimSpace(fmt.Sprint(r.Status, " ", r.Text("Code"), " ", r.Text("Message")))
}

// DoSNS sends an SNS request that may fail.
func (s *Stack) DoSNS(r *http.Request) SNSResponse {
	w := httptest.NewRecorder()
	s.Handler.ServeHTTP(w, r)
	reply, element := SNSResponse{Status: w.Code, Texts: map[string][]string{}}, ""
	for d := xml.NewDecoder(w.Body); ; {
		token, err := d.Token()
		if err != nil {
			return reply
		}
		switch token := token.(type) {
		case xml.StartElement:
			element, reply.Namespace = token.Name.Local, token.Name.Space
		case xml.CharData:
			reply.Texts[element] = append(reply.Texts[element], string(token))
		}
	}
}

// CallSNS calls an SNS action that must succeed. params alternate between names and values.
func (s *Stack) CallSNS(action string, params ...string) SNSResponse {
	s.T.Helper()
	reply := s.DoSNS(s.SNSRequest(action, params...))
	if reply.Status != http.StatusOK {
		s.T.Fatalf("%s: %s", action, reply.Outcome())
	}
	return reply
}

// WantSNS sends an SNS request, and checks that its [SNSResponse.Outcome] starts with want.
func (s *Stack) WantSNS(r *http.Request, want string) {
	s.T.Helper()
	if got := s.DoSNS(r).Outcome(); !strings.HasPrefix(got, want) {
		s.T.Errorf("got %q, want %q", got, want)
	}
}

// CreateTopicParams returns the parameters of a CreateTopic request. A name that ends in .fifo gets a FIFO topic.
func CreateTopicParams(name string, attributes ...string) []string {
	if strings.HasSuffix(name, ".fifo") {
		attributes = append(attributes, "FifoTopic", "true")
	}
	return AppendAttributes([]string{"Name", name}, attributes...)
}

// SubscribeParams returns the parameters of a Subscribe request.
func SubscribeParams(topic, queue string, attributes ...string) []string {
	return AppendAttributes([]string{"TopicArn", TopicARNPrefix + topic, "Protocol", "sqs", "Endpoint", QueueARNPrefix + queue}, attributes...)
}

// AppendAttributes appends pairs of an attribute's name and value to the parameters of an SNS request.
func AppendAttributes(params []string, attributes ...string) []string {
	for i := 0; i < len(attributes); i += 2 {
		entry := fmt.Sprint("Attributes.entry.", i/2+1)
		params = append(params, entry+".key", attributes[i], entry+".value", attributes[i+1])
	}
	return params
}

// SubscriptionRedrivePolicy returns the value of a subscription's RedrivePolicy attribute.
func SubscriptionRedrivePolicy(queue string) string {
	return `{"deadLetterTargetArn":"` + QueueARNPrefix + queue + `"}`
}
