package broker

import (
	"testing"

	"sqsgate/codec"
)

func TestShownMetadataIsBounded(t *testing.T) {
	items := []codec.Item{{Key: "large", Value: make([]byte, peekMetadataBytes)}}
	items = append(items, make([]codec.Item, 5000)...)

	shown, omitted := otherMetadata(items, nil, false)
	if want := peekMetadataBytes / itemOverhead; len(shown) != want || omitted != len(items)-want {
		t.Errorf("%d items are shown and %d omitted, want %d and %d", len(shown), omitted, want, len(items)-want)
	}
}
