package cli

import (
	"fmt"
	"os"
	"path/filepath"
)

// DataRoot returns the directory for the data of a server. flag is the value of --data-root. Without it, the data lies
// beside the binary, or in the working directory if the binary is installed where the user cannot write.
//
// The system's temporary directory is never chosen, because it is often in memory, which makes syncs free.
func DataRoot(flag, binary string) (string, error) {
	root := flag
	if root == "" {
		if beside := filepath.Dir(binary); checkWritable(beside) == nil {
			return beside, nil
		}
		root = "."
	}

	if err := checkWritable(root); err != nil {
		return "", fmt.Errorf("cannot create a data directory for the server (%w); name a writable directory with --data-root", err)
	}
	return root, nil
}

func checkWritable(dir string) error {
	probe, err := os.MkdirTemp(dir, "sqsload-")
	if err != nil {
		return err
	}
	return os.Remove(probe)
}
