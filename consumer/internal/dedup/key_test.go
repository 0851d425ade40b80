package dedup

import (
	"encoding/hex"
	"testing"
)

// Journals store keys. The first two are those of every release since 0.2.
func TestKeysDoNotChange(t *testing.T) {
	for want, key := range map[string]Key{
		"a29932fd53de5a70ca5611f3165006d4": SendKey(0, "id", ""),
		"3a850e060a0be8ba6191a9cd7ebbb569": SendKey(0, "id", "group"),
		"aa0beff277395a9679679323c622ea20": SendKey(300, "id", "group"),
		"efe0aad04883d25b6c738f39cbc6ef79": OtherKey(3, "id", "group"),
		"475201a2a837e5c67715165bfa5a54e4": LibraryKey(7, "id", "group"),
	} {
		if got := hex.EncodeToString(key[:]); got != want {
			t.Errorf("got the key %s, want %s", got, want)
		}
	}
}

func TestKeysDiffer(t *testing.T) {
	names := make(map[Key]string)
	for name, key := range map[string]Key{
		"a send":                    SendKey(0, "ab", ""),
		"its ID split into a group": SendKey(0, "a", "b"),
		"generation 1":              SendKey(1, "ab", ""),
		"generation 2":              SendKey(2, "ab", ""),
		"another message":           OtherKey(0, "ab", ""),
		"one in partition 1":        OtherKey(1, "ab", ""),
		"one in a group":            OtherKey(1, "ab", "g"),
		"one of the library":        LibraryKey(1, "ab", ""),
		"one after a purge":         LibraryKey(2, "ab", ""),
		"an ID that imitates a tag": SendKey(0, "\x01\x01\x02ab", ""),
		"the absence of an ID":      {},
	} {
		if other, taken := names[key]; taken {
			t.Errorf("%s and %s have the same key", name, other)
		}
		names[key] = name
	}
}

func TestMessageWithoutAnIDHasNoKey(t *testing.T) {
	if SendKey(1, "", "group") != (Key{}) || OtherKey(1, "", "group") != (Key{}) {
		t.Error("a message without an ID has a key")
	}
}
