//go:build !linux

package limits

import "os"

func datasync(f *os.File) error { return f.Sync() }
