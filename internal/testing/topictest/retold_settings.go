package topictest

import (
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	disabled       = Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_DISABLED
	scaleUp        = Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP
	scaleUpAndDown = Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP_AND_DOWN
	paused         = Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_PAUSED
)

// partitioning returns complete settings. The thresholds are percentages.
func partitioning(least, most int64, strategy Ydb_Topic.AutoPartitioningStrategy, window time.Duration, up, down int32) *Ydb_Topic.PartitioningSettings {
	return &Ydb_Topic.PartitioningSettings{
		MinActivePartitions: least, MaxActivePartitions: most,
		AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
			Strategy: strategy,
			PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
				StabilizationWindow: durationpb.New(window), UpUtilizationPercent: up, DownUtilizationPercent: down,
			},
		},
	}
}

// scaling returns settings under which the load of a test splits nothing.
func scaling(least, most int64) *Ydb_Topic.PartitioningSettings {
	return partitioning(least, most, scaleUp, 5*time.Minute, 90, 30)
}

// eager returns settings under which a partition splits at 20 KiB/s over two seconds.
func eager(least, most int64) *Ydb_Topic.PartitioningSettings {
	return partitioning(least, most, scaleUp, 2*time.Second, 2, 1)
}

// tryAlter alters the test's topic, and returns the status.
func (s *subject) tryAlter(req *Ydb_Topic.AlterTopicRequest) Ydb.StatusIds_StatusCode {
	s.Helper()
	req.Path = s.path
	res, err := s.topics.AlterTopic(s.ctx, req)
	if err != nil {
		s.Fatal(err)
	}
	return res.GetOperation().GetStatus()
}

// repartition sets all partitioning settings, and waits until they are described.
func (s *subject) repartition(to *Ydb_Topic.PartitioningSettings) {
	s.Helper()
	auto := to.GetAutoPartitioningSettings()
	speed := auto.GetPartitionWriteSpeed()
	status := s.tryAlter(&Ydb_Topic.AlterTopicRequest{AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
		SetMinActivePartitions: new(to.GetMinActivePartitions()), SetMaxActivePartitions: new(to.GetMaxActivePartitions()),
		AlterAutoPartitioningSettings: &Ydb_Topic.AlterAutoPartitioningSettings{
			SetStrategy: new(auto.GetStrategy()),
			SetPartitionWriteSpeed: &Ydb_Topic.AlterAutoPartitioningWriteSpeedStrategy{
				SetStabilizationWindow:    speed.GetStabilizationWindow(),
				SetUpUtilizationPercent:   new(speed.GetUpUtilizationPercent()),
				SetDownUtilizationPercent: new(speed.GetDownUtilizationPercent()),
			},
		},
	}})
	if status != Ydb.StatusIds_SUCCESS {
		s.Fatalf("the settings %v are rejected with %v", to, status)
	}
	s.wantPartitioning(to)
}

func (s *subject) wantPartitioning(want *Ydb_Topic.PartitioningSettings) {
	s.Helper()
	s.awaitChange("the settings "+want.String(), func(d *Ydb_Topic.DescribeTopicResult) bool {
		got := d.GetPartitioningSettings()
		counts := got.GetMinActivePartitions() == want.GetMinActivePartitions() && got.GetMaxActivePartitions() == want.GetMaxActivePartitions()
		return counts && proto.Equal(got.GetAutoPartitioningSettings(), want.GetAutoPartitioningSettings())
	})
}

// splitSettingCases retell the scenarios of autoscaling_ut.cpp about settings and load.
func splitSettingCases() []retold {
	return []retold{
		{source: "ControlPlane_CreateAlterDescribe", run: func(s *subject) {
			first := partitioning(2, 6, scaleUp, 400*time.Second, 70, 25)
			s.create(func(r *Ydb_Topic.CreateTopicRequest) { r.PartitioningSettings = first })
			s.wantPartitioning(first)
			s.repartition(partitioning(3, 9, scaleUpAndDown, 600*time.Second, 85, 15))
		}},
		{source: "ControlPlane_DisableAutoPartitioning", run: func(s *subject) {
			s.createScaling(1)
			if s.tryAlter(&Ydb_Topic.AlterTopicRequest{AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
				AlterAutoPartitioningSettings: &Ydb_Topic.AlterAutoPartitioningSettings{SetStrategy: new(disabled)},
			}}) == Ydb.StatusIds_SUCCESS {
				s.Error("auto-partitioning was disabled")
			}
		}},
		{source: "ControlPlane_PauseAutoPartitioning", run: func(s *subject) {
			s.createScaling(1)
			s.repartition(partitioning(2, 40, paused, 5*time.Minute, 90, 30))
		}},
		{source: "ControlPlane_BackCompatibility", run: func(s *subject) {
			minimum := func() any { return s.describe().GetPartitioningSettings().GetMinActivePartitions() }
			s.createFixed(2)
			s.settles("the minimum", 2, minimum)
			s.tryAlter(&Ydb_Topic.AlterTopicRequest{AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(4))}})
			s.settles("the raised minimum", 4, minimum)
		}},
		{source: "ControlPlane_AutoscalingWithStorageSizeRetention", run: func(s *subject) {
			const allowedEverywhere = 50 << 10 // MiB
			res, err := s.topics.CreateTopic(s.ctx, &Ydb_Topic.CreateTopicRequest{
				Path: s.path, PartitioningSettings: scaling(1, 2), RetentionStorageMb: allowedEverywhere,
			})
			s.must(res, err, Ydb.StatusIds_BAD_REQUEST, nil)

			s.createScaling(1)
			if got := s.tryAlter(&Ydb_Topic.AlterTopicRequest{SetRetentionStorageMb: new(int64(allowedEverywhere))}); got != Ydb.StatusIds_BAD_REQUEST {
				s.Errorf("setting a storage limit returns %v, want BAD_REQUEST", got)
			}
		}},
		{source: "PartitionSplit_AutosplitByLoad", run: func(s *subject) {
			s.createAuto(1)
			s.splitsOnlyForTwoProducers()
		}},
		{source: "PartitionSplit_AutosplitByLoad_AfterAlter", since: 251, local: true, run: func(s *subject) {
			s.createFixed(1)
			s.repartition(eager(1, 2))
			s.splitsOnlyForTwoProducers()
		}},
	}
}

func (s *subject) splitsOnlyForTwoProducers() {
	s.Helper()
	s.putSized(0, 2, 256<<10)
	s.pause(3 * time.Second)
	if got := len(s.describe().GetPartitions()); got != 1 {
		s.Fatalf("the load of one producer has made %d partitions", got)
	}
	s.overload()
}
