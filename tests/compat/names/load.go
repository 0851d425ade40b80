package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// listedPackage is a package as "go list" describes it.
type listedPackage struct {
	ImportPath, Name, Export string
	GoFiles                  []string
	DepOnly                  bool
	Module                   struct{ Path string }
}

// isRestricted reports whether other modules can import the package, and its new names need a reason.
func (p listedPackage) isRestricted() bool {
	if p.DepOnly || p.Name == "main" || len(p.GoFiles) == 0 {
		return false
	}

	path := p.pathInModule()
	return !isInternal(path) && path != "publisher" && path != "worker" && path != "codec"
}

// pathInModule omits the module's path, so that the lists stay valid after make rename-module.
func (p listedPackage) pathInModule() string {
	return strings.TrimPrefix(p.ImportPath, p.Module.Path+"/")
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// exportedNames returns the sorted names that the restricted packages of the module in dir offer.
func exportedNames(ctx context.Context, dir string) ([]string, error) {
	packages, err := listPackages(ctx, dir)
	if err != nil {
		return nil, err
	}

	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(packages[path].Export)
	})
	s := newSurface(packages)
	for path, p := range packages {
		if !p.isRestricted() {
			continue
		}
		imported, err := compiled.Import(path)
		if err != nil {
			return nil, fmt.Errorf("reading the types of %s: %w", path, err)
		}
		s.addPackage(imported)
	}
	s.addReachedTypes()

	return slices.Sorted(maps.Keys(s.names)), nil
}

// listPackages compiles the module in dir, and returns its packages and their dependencies by import path.
func listPackages(ctx context.Context, dir string) (map[string]listedPackage, error) {
	list := exec.CommandContext(ctx, "go", "list", "-buildvcs=false", "-export", "-deps", "-json=ImportPath,Name,Export,GoFiles,DepOnly,Module", "./...")
	list.Dir = dir
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the packages: %w", err)
	}

	packages := map[string]listedPackage{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("decoding the list of packages: %w", err)
		}
		packages[p.ImportPath] = p
	}

	return packages, nil
}
