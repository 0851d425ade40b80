package archtest

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testing/testsize"
)

const (
	contractFile = "internal/ydb/CONTRACT.md"
	describeFile = "internal/ydb/describe.go"
)

// onlyIn confines calls and fields to some files. A list of partitions may be incomplete until Describe has checked it.
var onlyIn = map[string][]string{
	sdkDescribe:                         {describeFile},
	"DescribeTopic":                     {describeFile},
	"DescribeConsumer":                  {describeFile},
	"DescribeTopicResult.partitions":    {describeFile},
	"DescribeConsumerResult.partitions": {describeFile},
}

// The gateway reads only those fields of YDB's responses that the contract lists, and all of them.
func TestYDBContract(t *testing.T) {
	testsize.Slow(t)
	root := moduleRoot(t)
	text, err := os.ReadFile(filepath.Join(root, contractFile))
	if err != nil {
		t.Fatal(err)
	}
	contract := contractFields(string(text))
	loader := newLoader(t, root, "./...")
	var checked []*checkedPackage
	for _, p := range loader.packages {
		folder, ours := strings.CutPrefix(p.ImportPath, module+"/")
		serverSide := within(folder, "topicd") || folder == "internal/testing/topictest"
		if ours && !serverSide && folder != gatewayHarness && p.usesProtocol() {
			checked = append(checked, loader.check(t, p))
		}
	}
	for _, breach := range contractBreaches(contract, protocolUses(checked)) {
		t.Error(breach)
	}

	t.Run("detects violations", func(t *testing.T) {
		bad := loader.check(t, &listedPackage{Dir: filepath.Join(root, "internal/testing/archtest/testdata"), GoFiles: []string{"unchecked.go"}})
		contract["DescribeTopicResult.topic_stats"] = true
		found := strings.Join(contractBreaches(contract, protocolUses(append(checked, bad))), "\n")
		for _, want := range []string{
			"reads DescribeConsumerResult.PartitionInfo.parent_partition_ids,", // a getter
			"reads DescribeConsumerResult.PartitionInfo.active,",               // a field
			"reads DescribeConsumerResult.PartitionInfo.child_partition_ids,",  // a method value
			"reads any.partition_location,",                                    // a method of an interface
			"reads StreamReadMessage.FromServer.update_token_response,",        // a case of a oneof
			"reads DescribeConsumerResult.consumer.important,",                 // the contract has it only for DescribeTopic
			"reads DescribeConsumerResult.consumer.attributes,",                // a variable declared with var
			"reads PartitionLocation.node_id,",                                 // a promoted field
			"reads PartitionLocation.generation,",                              // a field of a defined type
			"uses a describe call of the SDK outside",
			"uses DescribeConsumer outside",
			"uses DescribeTopicResult.partitions outside",
			"lists DescribeTopicResult.topic_stats,",
		} {
			if !strings.Contains(found, want) {
				t.Errorf("no breach contains %q:\n%s", want, found)
			}
		}
		if strings.Contains(found, "DescribeConsumerRequest") {
			t.Errorf("a request counts as a response:\n%s", found)
		}
	})
}

var codeSpan = regexp.MustCompile("`([^`]+)`")

// contractFields returns the fields of the contract's tables. A row has messages in its first cell and their
// fields in the second.
func contractFields(text string) map[string]bool {
	fields := map[string]bool{}
	for line := range strings.Lines(text) {
		cells := strings.Split(line, "|")
		if !strings.HasPrefix(line, "| `") || len(cells) < 3 {
			continue
		}
		for _, message := range codeSpan.FindAllStringSubmatch(cells[1], -1) {
			for _, field := range codeSpan.FindAllStringSubmatch(cells[2], -1) {
				fields[message[1]+"."+field[1]] = true
			}
		}
	}
	return fields
}

func contractBreaches(contract map[string]bool, uses []protocolUse) (found []string) {
	unread := maps.Clone(contract)
	for _, u := range uses {
		if files, confined := onlyIn[u.name]; confined && !slices.Contains(files, u.at.Filename) {
			found = append(found, fmt.Sprintf("%s uses %s outside %s. Use ydb.Describe and its Partitions.", u.at, u.name, describeFile))
		}
		if !u.call && !contract[u.name] {
			found = append(found, fmt.Sprintf("%s reads %s, which %s lacks. Find in YDB's source when it is filled, and add it.", u.at, u.name, contractFile))
		}
		delete(unread, u.name)
	}
	for _, name := range slices.Sorted(maps.Keys(unread)) {
		found = append(found, fmt.Sprintf("%s lists %s, which nothing reads.", contractFile, name))
	}
	return found
}
