package yamlalias

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// nodeBytes is what a node counts besides its text. It stands for the indentation and punctuation of a written file.
const nodeBytes = 16

// Check rejects a document whose aliases together stand for more than maxBytes, which is a whole number of MiB, or form
// a cycle. It visits each node once. Its errors quote nothing from the document.
func Check(doc *yaml.Node, maxBytes int) error {
	e := expansion{maxBytes: maxBytes, anchorBytes: make(map[*yaml.Node]int)}
	_, err := e.size(doc)
	return err
}

type expansion struct {
	maxBytes    int
	aliasBytes  int                // the total of the aliases that were visited
	anchorBytes map[*yaml.Node]int // of the anchored nodes whose visit is complete
}

// size returns the bytes of n with its aliases expanded.
func (e *expansion) size(n *yaml.Node) (int, error) {
	if n.Kind == yaml.AliasNode {
		return e.addAlias(n)
	}

	total := nodeBytes + len(n.Value)
	for _, child := range n.Content {
		size, err := e.size(child)
		if err != nil {
			return 0, err
		}
		total += size
	}

	if n.Anchor != "" {
		e.anchorBytes[n] = total
	}
	return total, nil
}

func (e *expansion) addAlias(alias *yaml.Node) (int, error) {
	// An anchor precedes its aliases, so only an ancestor can be incomplete.
	size, complete := e.anchorBytes[alias.Alias]
	if !complete {
		return 0, fmt.Errorf("line %d: an alias is inside the value that it refers to", alias.Line)
	}

	e.aliasBytes += size
	if e.aliasBytes > e.maxBytes {
		return 0, fmt.Errorf("line %d: the aliases make the file larger than %d MiB", alias.Line, e.maxBytes>>20)
	}
	return size, nil
}
