package version

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// development is the version of a commit without a tag. deploy/deploy.mk and the Helm chart repeat it.
const development = "0.24.0-dev"

// Line returns the program's name, version, commit, Go version and platform.
func Line(program string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = new(debug.BuildInfo)
	}
	return fmt.Sprintf("%s %s, commit %s, %s %s/%s", program, name(info), commit(info), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// name returns the tag of the build. Without a tag, the go command stamps a pseudo-version, or
// "(devel)" if it did not read the repository.
func name(info *debug.BuildInfo) string {
	stamped := info.Main.Version
	if !semver.IsValid(stamped) || module.IsPseudoVersion(stamped) {
		return development
	}
	return stamped
}

func commit(info *debug.BuildInfo) string {
	revision := "unknown"
	changes := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			changes = " with changes"
		}
	}
	return revision + changes
}
