package human

import "testing"

func TestClosest(t *testing.T) {
	names := []string{"log_level", "log_format", "name", "tags", "ydb"}
	for word, want := range map[string]string{
		"log_levl": "log_level", "LOG_LEVEL": "log_level", "log_fromat": "log_format", "log_formats": "log_format",
		"nema": "name", "tag": "tags", "log": "", "id": "", "": "", "log_level_of_the_server": "",
	} {
		if got := Closest(word, names); got != want {
			t.Errorf("Closest(%q) = %q, want %q", word, got, want)
		}
	}
}
