// Command aws stands in for the AWS CLI in the tests of the manual, so that they run on machines
// without the CLI. It translates `aws sqs` command lines into requests of the JSON protocol, and
// supports only the syntax that the manual uses.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "aws:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	var words []string
	global, input := map[string]string{}, map[string]any{}
	for i := 0; i < len(args); i++ {
		name, isFlag := strings.CutPrefix(args[i], "--")
		if !isFlag {
			words = append(words, args[i])
			continue
		}
		if i++; i == len(args) {
			return fmt.Errorf("--%s has no value", name)
		}
		switch name {
		case "endpoint-url", "query", "output":
			global[name] = args[i]
		default:
			input[camelCase(name)] = parameter(name, args[i])
		}
	}
	if len(words) != 2 || words[0] != "sqs" || global["endpoint-url"] == "" {
		return errors.New("usage: aws --endpoint-url URL sqs ACTION [--name value]...")
	}
	body, err := call(global["endpoint-url"], camelCase(words[1]), input)
	if err != nil {
		return err
	}
	if global["query"] == "" {
		fmt.Println(string(body))
		return nil
	}
	if global["output"] != "text" {
		return errors.New("--query requires --output text")
	}
	var output any
	if err := json.Unmarshal(body, &output); err != nil {
		return err
	}
	fmt.Println(query(output, global["query"]))
	return nil
}

func camelCase(name string) string {
	var camel strings.Builder
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '-' }) {
		camel.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return camel.String()
}

// parameter converts a flag's value to the type that the SQS API has for it.
func parameter(name, value string) any {
	switch name {
	case "max-number-of-messages", "visibility-timeout", "wait-time-seconds":
		return json.Number(value)
	case "attribute-names":
		return []string{value}
	case "attributes", "tags":
		if strings.HasPrefix(value, "{") {
			return json.RawMessage(value)
		}
		attributes := map[string]string{}
		for pair := range strings.SplitSeq(value, ",") {
			key, text, _ := strings.Cut(pair, "=")
			attributes[key] = text
		}
		return attributes
	default:
		return value
	}
}

func call(endpoint, action string, input map[string]any) ([]byte, error) {
	body, err := json.Marshal(input)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequest(http.MethodPost, endpoint, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-amz-json-1.0")
	request.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", action, response.Status, body)
	}
	return body, err
}

// null is how --output text prints a missing value.
const null = "None"

// query evaluates a JMESPath expression such as A.B or A[].B, and formats it like --output text.
func query(value any, path string) string {
	if value == nil {
		return null
	}
	if path == "" {
		return fmt.Sprint(value)
	}
	name, rest, _ := strings.Cut(path, ".")
	name, project := strings.CutSuffix(name, "[]")
	object, _ := value.(map[string]any)
	list, isList := object[name].([]any)
	if !project || !isList {
		return query(object[name], rest)
	}

	var texts []string
	for _, element := range list {
		if text := query(element, rest); text != null { // A projection omits nulls.
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "\t")
}
