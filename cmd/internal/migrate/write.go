package migrate

import (
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsgate/internal/human"
)

// WriteYAML prints the plan as a file for --definitions or --config to out, and then its notes to notes.
func (p *Plan) WriteYAML(out, notes io.Writer) error {
	var file strings.Builder
	enc := yaml.NewEncoder(&file)
	enc.SetIndent(2)
	if err := enc.Encode(p.document()); err != nil {
		return fmt.Errorf("encoding the configuration: %w", err)
	}
	if err := enc.Close(); err != nil {
		return fmt.Errorf("encoding the configuration: %w", err)
	}
	if _, err := io.WriteString(out, file.String()); err != nil {
		return fmt.Errorf("writing the configuration: %w", err)
	}
	return p.WriteNotes(notes)
}

// document is the configuration file for a Plan.
type document struct {
	Region     string  `yaml:"region,omitempty"`
	Account    string  `yaml:"account,omitempty"`
	AutoCreate bool    `yaml:"auto_create_queues,omitempty"`
	Queues     []entry `yaml:"queues"`
	Topics     []entry `yaml:"topics,omitempty"`
}

// entry is a queue, a topic or a subscription in a document.
type entry struct {
	Name          sourceText                `yaml:"name,omitempty"`
	Queue         sourceText                `yaml:"queue,omitempty"`
	Attributes    map[sourceText]sourceText `yaml:"attributes,omitempty"`
	Tags          map[sourceText]sourceText `yaml:"tags,omitempty"`
	Subscriptions []entry                   `yaml:"subscriptions,omitempty"`
}

func (p *Plan) document() document {
	d := document{Region: p.Region, Account: p.Account, AutoCreate: p.AutoCreate}
	for _, q := range p.Queues {
		d.Queues = append(d.Queues, entry{Name: sourceText(q.Name), Attributes: sourceTexts(q.Attributes), Tags: sourceTexts(q.Tags)})
	}
	for _, t := range p.Topics {
		topic := entry{Name: sourceText(t.Name), Attributes: sourceTexts(t.Attributes), Tags: sourceTexts(t.Tags)}
		for _, s := range t.Subscriptions {
			topic.Subscriptions = append(topic.Subscriptions, entry{Queue: sourceText(s.Queue), Attributes: sourceTexts(s.Attributes)})
		}
		d.Topics = append(d.Topics, topic)
	}
	return d
}

// sourceText is a name, key or value that the source chose.
type sourceText string

func sourceTexts(values map[string]string) map[sourceText]sourceText {
	converted := make(map[sourceText]sourceText, len(values))
	for key, value := range values {
		converted[sourceText(key)] = sourceText(value)
	}
	return converted
}

// MarshalYAML puts double quotes around text that would not be read back as the encoder writes it.
func (s sourceText) MarshalYAML() (any, error) {
	text := string(s)
	if human.NeedsQuotes(text) {
		return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: text}, nil
	}
	return text, nil
}
