package testserver

import (
	"testing"

	"sqsgate/topicd"
)

func TestProfileDefault(t *testing.T) {
	for given, want := range map[topicd.Profile]topicd.Profile{"": Profile, NoProfile: "", topicd.Profile244: topicd.Profile244} {
		if got := Start(t, topicd.Options{Profile: given}).options.Profile; got != want {
			t.Errorf("with %q, the server has the profile %q, want %q", given, got, want)
		}
	}
}
