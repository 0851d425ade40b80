package course

import (
	"slices"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/series"
)

// scripted returns the series of a load of 100 operations per second, with a letter for each second:
//
//	.  on schedule         e  throttled          h  half of the rate     n  90% of the rate
//	_  no response         t  timeouts           c  catching up, slowly  s  on schedule, slowly
//	r  on schedule, but half of the messages are received    q  one slow request
func scripted(script string) *series.Series {
	s := &series.Series{Step: 1, Phases: []series.Phase{{Name: "measured", To: float64(len(script))}}}
	for i, letter := range script {
		done := map[rune]int64{'.': 100, 'e': 100, 'h': 50, 'n': 90, 'c': 400, 's': 100, 'r': 100, 'q': 1}[letter]
		call := series.Call{Calls: done, Messages: done, P99MS: 5, MaxMS: 5}
		if letter == 'c' || letter == 's' || letter == 'q' {
			call.P99MS = 3000
			call.MaxMS = 3000
		}

		p := series.Point{From: float64(i), To: float64(i + 1)}
		if done > 0 {
			p.Calls = map[string]series.Call{"send": call, "receive": call, "response time": call}
		}
		switch letter {
		case 'e':
			p.Errors = map[string]int64{"send: RequestThrottled": 1}
		case 't':
			p.Errors = map[string]int64{"send: timeout": 1}
		case 'r':
			p.Calls["receive"] = series.Call{Calls: 50, Messages: 50}
		}
		s.Points = append(s.Points, p)
	}
	return s
}

func TestHeld(t *testing.T) {
	const never = -1
	ten := strings.Repeat(".", 10)
	for script, want := range map[string]float64{
		ten:                            0,
		"eee" + ten:                    3,
		"eee.e" + ten:                  5,
		"hhhhhhh" + ten:                7,
		"..___c" + ten:                 5,
		"ee...hc" + ten:                2,
		"ee" + ten[1:]:                 never,
		ten + "e":                      never,
		ten + "___":                    never,
		"e." + strings.Repeat("n", 12): never,
		"e" + strings.Repeat("r", 12):  never,
	} {
		got := float64(never)
		if h := Held(scripted(script), float64(len(script)), 100); h != nil {
			got = h.From
		}
		if got != want {
			t.Errorf("%s: held from %g, want %g", script, got, want)
		}
	}
}

func TestHeldEndsWithTheMeasuredTime(t *testing.T) {
	h := Held(scripted("ee...........___"), 12.5, 100)
	if h == nil || *h != (Hold{From: 2, Seconds: 10.5}) {
		t.Errorf("got %+v", h)
	}
}

func TestPauses(t *testing.T) {
	for script, want := range map[string][]Pause{
		"..___c.":  {{2, 5}},
		"._c.__tt": {{1, 2}, {4, 8}},
		".___.__.": nil, // a low rate
		"..eee...": nil,
		"q_q__q_q": nil, // large requests that wait for a quota
		"...___":   nil, // the final long polls
	} {
		if got := Pauses(scripted(script)); !slices.Equal(got, want) {
			t.Errorf("%s: pauses %v, want %v", script, got, want)
		}
	}
}

func TestPausedBeforeErrors(t *testing.T) {
	for script, want := range map[string]bool{"..__ce..": true, ".e__c...": false, "........__c": false, "........": false} {
		if got := PausedBeforeErrors(scripted(script), 8); got != want {
			t.Errorf("%s: got %t", script, got)
		}
	}
}

func TestSpiked(t *testing.T) {
	for script, want := range map[string]bool{"...sss....": true, "..ssss....": false, ".s.....s..": false, "........ss": false, "..........": false} {
		if got := Spiked(scripted(script).Points, "send", 100); got != want {
			t.Errorf("%s: got %t", script, got)
		}
	}
}
