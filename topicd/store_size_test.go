package topicd

import "testing"

func TestStoreSize(t *testing.T) {
	for profile, wantMiB := range map[Profile][]int64{"": {1, 2, 3}, ProfileNewest: {0, 1, 2}} {
		virtual(t, Options{Profile: profile, BlobBytes: 1 << 20}, func(t *testing.T, ts *testServer) {
			ts.createTopic(t, "t", 1)
			w := ts.mustWriter(t, "t", "p", 0)

			for i, want := range wantMiB {
				w.write(int64(i+1), zeros(1<<20))
				ofTopic := ts.describe(t, "t").GetTopicStats().GetStoreSizeBytes()
				ofPartition := ts.describePartition(t, 0).GetPartitionStats().GetStoreSizeBytes()
				if ofTopic != want<<20 || ofPartition != want<<20 {
					t.Errorf("profile %q describes %d MiB as %d and %d bytes, want %d MiB", profile, i+1, ofTopic, ofPartition, want)
				}
			}
		})
	}
}
