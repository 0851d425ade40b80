package operator

import (
	"reflect"
	"regexp"
	"slices"
	"testing"
)

func TestActionsAreComplete(t *testing.T) {
	var taken []string
	for _, action := range Actions() {
		row := reflect.ValueOf(action)
		for i := range row.NumField() {
			if field := row.Field(i); field.Kind() != reflect.Bool && field.IsZero() {
				t.Errorf("%q has no %s", action.Name, row.Type().Field(i).Name)
			}
		}
		// The name is used in routes and as a Go identifier. The console has a page named replay beside the actions.
		if !regexp.MustCompile(`^[a-z]+$`).MatchString(action.Name) || action.Name == "replay" {
			t.Errorf("%q is not a valid name", action.Name)
		}
		for _, name := range []string{action.Name, action.AuditName} {
			if slices.Contains(taken, name) {
				t.Errorf("two actions are named %s", name)
			}
			taken = append(taken, name)
		}
		for _, state := range action.States {
			if !slices.Contains([]string{StateVisible, StateInFlight, StateDelayed}, state) {
				t.Errorf("%s cannot apply to the state %q", action.Name, state)
			}
		}
	}
}

func TestAppliesTo(t *testing.T) {
	for _, test := range []struct {
		message Message
		want    []string
	}{
		{Message{State: StateVisible}, []string{Delete, Redrive}},
		{Message{State: StateInFlight}, []string{Release}},
		{Message{State: StateDelayed}, []string{Delete, Redrive, Release}},
		{Message{State: StateInFlight, Moving: true}, nil},
		{Message{State: StateDeleted}, nil},
	} {
		var got []string
		for _, name := range []string{Delete, Redrive, Release} {
			if action, _ := Find(name); action.AppliesTo(&test.message) {
				got = append(got, name)
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s (moving: %t) allows %v, want %v", test.message.State, test.message.Moving, got, test.want)
		}
	}
}
