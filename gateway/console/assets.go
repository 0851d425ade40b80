package console

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"sqsgate/internal/uplot"
)

const assetPath = "/ui/static/"

//go:embed static templates
var files embed.FS

// All consoles of a process share the assets and templates that are built from the embedded files.
//
//nolint:gochecknoglobals // they never change
var (
	embeddedAssets    = sync.OnceValues(newAssets)
	embeddedTemplates = sync.OnceValues(parseTemplates)
)

// assets serves scripts, style sheets and licenses. They need no sign-in.
type assets struct {
	content map[string]string
	version string // changes with the content, so that browsers can cache it
}

func newAssets() (*assets, error) {
	a := &assets{content: map[string]string{"uplot.js": uplot.Script, "uplot.css": uplot.Style, "uplot.LICENSE.txt": uplot.License}}
	entries, err := files.ReadDir("static")
	if err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	for _, e := range entries {
		data, err := files.ReadFile("static/" + e.Name())
		if err != nil {
			return nil, fmt.Errorf("console: %w", err)
		}
		a.content[e.Name()] = string(data)
	}
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(a.content)) {
		sum.Write([]byte(a.content[name]))
	}
	a.version = hex.EncodeToString(sum.Sum(nil)[:6])
	return a, nil
}

func (a *assets) url(name string) string { return "static/" + name + "?v=" + a.version }

func (a *assets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, assetPath)
	content, ok := a.content[name]
	if !ok {
		http.NotFound(w, r)
		return
	}
	if r.URL.Query().Get("v") == a.version {
		w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	}
	http.ServeContent(w, r, name, time.Time{}, strings.NewReader(content))
}
