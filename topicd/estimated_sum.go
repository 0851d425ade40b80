package topicd

import (
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// estimatedSum estimates an amount over the last span from the current span and a share of the previous one. The
// estimate is exact at span boundaries.
type estimatedSum struct {
	span      time.Duration
	start     time.Time // of the current span
	now, last int64     // amounts of the current and the previous span
}

func (s *estimatedSum) roll(at time.Time) {
	switch passed := at.Sub(s.start); {
	case passed < s.span:
	case passed < 2*s.span:
		s.start = s.start.Add(s.span)
		s.last = s.now
		s.now = 0
	default:
		s.start = at
		s.last = 0
		s.now = 0
	}
}

func (s *estimatedSum) add(at time.Time, n int64) {
	s.roll(at)
	s.now += n
}

func (s *estimatedSum) sum(at time.Time) int64 {
	s.roll(at)
	left := float64(s.span-at.Sub(s.start)) / float64(s.span)
	return s.now + int64(float64(s.last)*left)
}

// periodSums holds the three spans that the Describe calls report.
type periodSums struct{ minute, hour, day estimatedSum }

func newPeriodSums() periodSums {
	return periodSums{
		minute: estimatedSum{span: time.Minute},
		hour:   estimatedSum{span: time.Hour},
		day:    estimatedSum{span: 24 * time.Hour},
	}
}

func (s *periodSums) add(at time.Time, n int64) {
	s.minute.add(at, n)
	s.hour.add(at, n)
	s.day.add(at, n)
}

func (s *periodSums) describe(at time.Time) *Ydb_Topic.MultipleWindowsStat {
	return &Ydb_Topic.MultipleWindowsStat{PerMinute: s.minute.sum(at), PerHour: s.hour.sum(at), PerDay: s.day.sum(at)}
}
