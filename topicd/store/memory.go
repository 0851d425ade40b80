package store

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// usageAge is how long a memoryFS reuses the total size of its files while they only grow.
const usageAge = 10 * time.Millisecond

// memoryFS is Pebble's memory file system, which reports its usage like a disk of a given size. It
// rejects no write, because the store stops well before a disk is full.
type memoryFS struct {
	*vfs.MemFS
	size int64

	mu       sync.Mutex
	used     int64
	measured time.Time
}

// Remove removes a file.
func (m *memoryFS) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.measured = time.Time{}
	return m.MemFS.Remove(name)
}

// forgetUsage makes the next GetDiskUsage count the files again.
func (m *memoryFS) forgetUsage() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.measured = time.Time{}
}

// GetDiskUsage counts the files in dir, which is the only directory with files of its own.
func (m *memoryFS) GetDiskUsage(dir string) (vfs.DiskUsage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.measured) >= usageAge {
		names, err := m.List(dir)
		if err != nil {
			return vfs.DiskUsage{}, err
		}
		m.used = 0
		m.measured = time.Now()
		for _, name := range names {
			if info, err := m.Stat(m.PathJoin(dir, name)); err == nil { // otherwise it was just renamed
				m.used += info.Size()
			}
		}
	}
	return vfs.DiskUsage{TotalBytes: uint64(m.size), UsedBytes: uint64(m.used), AvailBytes: uint64(max(0, m.size-m.used))}, nil
}

// inMemory reports whether the store has no write-ahead log, and so never waits for a sync.
func (s *Store) inMemory() bool { return s.opts.MemoryBytes > 0 }
