package series

import "sqsgate/cmd/sqsload/internal/median"

// Stage is a period with a constant number of active partitions.
type Stage struct {
	Partitions int
	From, To   float64 // seconds since the start of the run
	Rate       float64 // messages deleted per second, or sent if the run deletes none
	P50, P99   float64 // send latency in milliseconds, as the median over the intervals
	Evenness   float64 // writes of the least loaded partition divided by those of the most loaded
}

// Stages returns the throughput at each number of partitions under load.
// Nil without partitions.
func (s *Series) Stages() (out []Stage) {
	end := s.loadEnd()
	var points []Point
	close := func() {
		if len(points) > 0 {
			out = append(out, stage(points))
		}
		points = nil
	}
	last := 0
	for _, p := range s.Points {
		n := p.ActivePartitions()
		if n == 0 || p.To > end+s.Step/2 || p.To <= p.From {
			continue
		}
		if n != last {
			close()
			last = n
		}
		points = append(points, p)
	}
	close()
	return out
}

// loadEnd is when the settling begins.
func (s *Series) loadEnd() float64 {
	for _, p := range s.Phases {
		if p.Name == "settle" {
			return p.From
		}
	}
	if n := len(s.Points); n > 0 {
		return s.Points[n-1].To
	}
	return 0
}

// ActivePartitions counts the partitions that accept writes.
func (p Point) ActivePartitions() (n int) {
	for _, s := range p.Partitions {
		if s.Active {
			n++
		}
	}
	return n
}

func stage(points []Point) Stage {
	last := points[len(points)-1]
	out := Stage{Partitions: last.ActivePartitions(), From: points[0].From, To: last.To}
	if len(points) > 2 {
		points = points[1:] // The first interval overlaps the previous stage.
	}
	seconds := 0.0
	var sent, deleted int64
	var p50, p99 []float64
	written := map[int64]int64{}
	for _, p := range points {
		seconds += p.To - p.From
		sent += p.Calls["send"].Messages
		deleted += p.Calls["delete"].Messages
		if c := p.Calls["send"]; c.P50MS > 0 {
			p50 = append(p50, c.P50MS)
			p99 = append(p99, c.P99MS)
		}
		for _, share := range p.Partitions {
			written[share.ID] += share.Written
		}
	}
	if deleted == 0 {
		deleted = sent
	}
	out.Rate = float64(deleted) / seconds
	out.P50 = median.High(p50)
	out.P99 = median.High(p99)
	out.Evenness = evenness(last, written)
	return out
}

func evenness(last Point, written map[int64]int64) float64 {
	var least, most int64 = -1, 0
	for _, s := range last.Partitions {
		if !s.Active {
			continue
		}
		n := written[s.ID]
		if least < 0 || n < least {
			least = n
		}
		most = max(most, n)
	}
	if most == 0 {
		return 0
	}
	return float64(least) / float64(most)
}
