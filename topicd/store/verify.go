package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// corruptFile returns the file that a pebble error refers to. Pebble names it in the error's details, but not
// always in its text.
func corruptFile(fsys vfs.FS, dir string, err error) string {
	if info := pebble.ExtractDataCorruptionInfo(err); info != nil && info.Path != "" {
		return info.Path
	}
	if errors.Is(err, pebble.ErrDBNotPristine) { // data without a format marker
		return fsys.PathJoin(dir, "marker.format-version.*")
	}
	// The directory's name may contain digits that look like a file number.
	text := strings.ReplaceAll(fmt.Sprintf("%+v", err), fsys.PathJoin(dir)+"/", "")
	if m := regexp.MustCompile(`replaying wal (\d+)`).FindStringSubmatch(text); m != nil {
		return fsys.PathJoin(dir, strings.Repeat("0", max(0, 6-len(m[1])))+m[1]+".log")
	}
	if m := regexp.MustCompile(`(MANIFEST|OPTIONS)-\d+|\b\d{6,}\.(sst|log|blob)\b|marker\.[a-z-]+\.\S+`).FindString(text); m != "" {
		return fsys.PathJoin(dir, m)
	}
	if m := regexp.MustCompile(`\b(\d{6,})\b`).FindString(text); m != "" {
		return fsys.PathJoin(dir, m+".sst")
	}
	return dir
}

// checkManifest rejects a MANIFEST that is corrupt before its end. Pebble treats the first bad chunk as a torn
// last write, and would delete the tables listed after it as garbage. If only the last record is incomplete,
// checkManifest returns the file's path.
func checkManifest(fsys vfs.FS, dir string) (torn string, err error) {
	name, err := currentManifest(fsys, dir)
	if err != nil || name == "" {
		return "", err
	}
	path := fsys.PathJoin(dir, name)
	data, err := readFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", &corruptError{File: path, Err: errMissing}
	}
	if err != nil {
		return "", fmt.Errorf("reading %s: %w", path, err)
	}
	r := record.NewReader(strings.NewReader(string(data)), 0)
	good := int64(0)
	for {
		rec, err := r.Next()
		if err == nil {
			_, err = io.Copy(io.Discard, rec)
		}
		if errors.Is(err, io.EOF) {
			return "", nil
		}
		if err != nil {
			break
		}
		good = r.Offset()
	}
	if good == 0 || anyChunk(data[good:], good) {
		return "", &corruptError{File: path, Err: errors.New("a record in the middle of the file is not readable")}
	}
	return path, nil
}

// anyChunk reports whether a valid chunk follows the unreadable one, which rules out a torn last write.
func anyChunk(data []byte, base int64) bool {
	const block, header = 32 << 10, 7
	for i := 1; i+header < len(data); i++ {
		n := int(binary.LittleEndian.Uint16(data[i+4:]))
		if n == 0 || i+header+n > len(data) || (base+int64(i))%block+header+int64(n) > block {
			continue
		}
		if maskedCRC(data[i+6:i+header+n]) == binary.LittleEndian.Uint32(data[i:]) {
			return true
		}
	}
	return false
}

// currentManifest returns the name that the manifest marker points to; ""
// when there is no database yet.
func currentManifest(fsys vfs.FS, dir string) (string, error) {
	names, err := fsys.List(dir)
	if err != nil {
		return "", fmt.Errorf("listing %s: %w", dir, err)
	}
	slices.Sort(names)
	name := ""
	orphan := ""
	for _, n := range names {
		// marker.manifest.NNNNNN.MANIFEST-NNNNNN; the highest number counts.
		if rest, ok := strings.CutPrefix(n, "marker.manifest."); ok {
			if _, target, ok := strings.Cut(rest, "."); ok {
				name = target
			}
		}
		// A crash while the database is created can leave a MANIFEST without
		// marker; tables and logs come later.
		if strings.HasSuffix(n, ".sst") || strings.HasSuffix(n, blobSuffix) || strings.HasSuffix(n, ".log") {
			orphan = n
		}
	}
	if name == "" && orphan != "" {
		return "", &corruptError{
			File: fsys.PathJoin(dir, "marker.manifest.*"),
			Err:  fmt.Errorf("the marker is missing, but %s exists", orphan),
		}
	}
	return name, nil
}

func readFile(fsys vfs.FS, path string) (data []byte, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return io.ReadAll(f)
}

// verifyFiles checks the checksums of the live tables and then of the blob files, each newest first.
func (s *Store) verifyFiles() error {
	levels, err := s.db.SSTables()
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	budget := s.opts.VerifyBytes
	seen := make(map[string]bool)
	for _, level := range levels {
		for _, t := range level {
			name := fmt.Sprintf("%06d.sst", uint64(t.BackingSSTNum))
			if seen[name] || budget < 0 {
				continue
			}
			seen[name] = true
			budget -= int64(t.Size)
			path := s.opts.FS.PathJoin(s.opts.Dir, name)
			if err := s.verifyTable(path); environmental(err) {
				return fmt.Errorf("reading %s: %w", path, err)
			} else if err != nil {
				return &corruptError{File: path, Err: err}
			}
		}
	}
	return s.verifyBlobs(budget)
}

func (s *Store) verifyTable(path string) error {
	f, err := s.opts.FS.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	po := s.pebbleOptions()
	po.EnsureDefaults()
	r, err := sstable.NewReader(context.Background(), readable, po.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	if err = verifyLargeBlocks(r, f); err == nil {
		err = r.ValidateBlockChecksums()
	}
	return errors.Join(err, r.Close())
}

var errLargeBlock = errors.New("checksum mismatch in a large block")

// verifyLargeBlocks checks the blocks of large messages before pebble does. Pebble searches a corrupt block for
// a flipped bit by computing its checksum 300,000 times, which takes 14 s for 1 MiB.
func verifyLargeBlocks(r *sstable.Reader, f io.ReaderAt) error {
	layout, err := r.Layout()
	if err != nil {
		return err
	}
	var block []byte
	for _, h := range layout.Data {
		if h.Length <= 2*blockBytes {
			continue
		}
		n := int(h.Length) + 1 // including the compression type byte
		block = slices.Grow(block[:0], n+crc32.Size)[:n+crc32.Size]
		if _, err := f.ReadAt(block, int64(h.Offset)); err != nil {
			return err
		}
		if maskedCRC(block[:n]) != binary.LittleEndian.Uint32(block[n:]) {
			return fmt.Errorf("%w: %d bytes at %d", errLargeBlock, h.Length, h.Offset)
		}
	}
	return nil
}

// maskedCRC is the checksum of LevelDB's logs and tables, and so of pebble's.
func maskedCRC(data []byte) uint32 {
	crc := crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))
	return (crc>>15 | crc<<17) + 0xa282ead8
}

// verifyPartitions compares the last message of every partition with its end offset. Both are written in one
// batch, so a mismatch means that files were lost.
func (s *Store) verifyPartitions() error {
	topics, err := s.topics()
	if err != nil {
		return err
	}
	for _, topic := range topics {
		err = errors.Join(err, s.verifyTopic(topic))
	}
	return err
}

func (s *Store) verifyTopic(topic uint64) error {
	states, err := s.States(topic)
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	from, to := kindSpan(topic, kindMessage)
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	var corruption error
	for _, part := range slices.Sorted(maps.Keys(states)) { // so that every run reports the same error
		st := states[part]
		last := int64(-1)
		if it.SeekLT(partitionKey(topic, kindMessage, part+1, "")) && binary.BigEndian.Uint32(it.Key()[topicPrefixLen:]) == part {
			last = messageOffset(it.Key())
		}
		if st.End > st.Start && last != st.End-1 {
			corruption = &corruptError{
				File: s.opts.Dir,
				Err:  fmt.Errorf("topic %d partition %d ends at %d but its last message is %d", topic, part, st.End, last),
			}
		}
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	return corruption
}
