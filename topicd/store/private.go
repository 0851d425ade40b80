package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ownNames matches the names of the files that a store creates in its directory.
const ownNames = `^(\d+\.(log|sst|blob)|(MANIFEST|OPTIONS)-\d+|marker\..+|temporary\.\d+\.dbtmp|` +
	lockFile + `|` + ackedFile + `|` + restoredFile + `|` + checkpointDir + `)$`

// makePrivate keeps other users from reading the store in a directory that is open to everyone, as mkdir leaves it.
// Any other directory stays as it is, so that its owner can give a group access.
//
// It closes the directory itself if it can. That fails for a volume that belongs to root, and would be wrong for a
// directory that has other uses. It then closes the store's files instead, and tightens the umask of the process,
// because pebble has no option for the mode of new files.
func makePrivate(fsys vfs.FS, dir string) error {
	if fsys != vfs.Default {
		return nil
	}
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&0o007 == 0 {
		return err
	}

	others := fs.FileMode(0o077)
	if info.Mode()&fs.ModeSetgid != 0 { // The group was chosen for the files, as with Kubernetes's fsGroup.
		others = 0o007
	}

	own, hasOtherUses, err := listOwn(dir)
	if err != nil {
		return err
	}
	shared := hasOtherUses || info.Mode()&fs.ModeSticky != 0
	if !shared && os.Chmod(dir, info.Mode()&^others) == nil {
		return nil
	}

	previous := syscall.Umask(0o077)
	syscall.Umask(previous | int(others))
	for _, file := range own {
		if file.Mode()&others != 0 {
			err = errors.Join(err, os.Chmod(filepath.Join(dir, file.Name()), file.Mode()&^others))
		}
	}
	return err
}

// listOwn returns the store's files in a directory, and reports whether it has others.
func listOwn(dir string) (own []fs.FileInfo, hasOthers bool, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, false, err
	}

	isOwn := regexp.MustCompile(ownNames).MatchString
	for _, entry := range entries {
		if !isOwn(entry.Name()) || entry.Type() == fs.ModeSymlink {
			hasOthers = hasOthers || entry.Name() != lostAndFound
			continue
		}

		info, err := entry.Info()
		if err != nil {
			return nil, false, err
		}
		own = append(own, info)
	}
	return own, hasOthers, nil
}
