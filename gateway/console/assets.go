package console

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"net/http"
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
	embeddedAssets    = sync.OnceValue(newAssets)
	embeddedTemplates = sync.OnceValues(parseTemplates)
)

// assets serves scripts, style sheets and licenses. They need no sign-in.
type assets struct {
	content map[string]string
	version string // changes with the content, so that browsers can cache it
}

func newAssets() *assets {
	a := &assets{content: map[string]string{"uplot.js": uplot.Script, "uplot.css": uplot.Style, "uplot.LICENSE.txt": uplot.License}}
	entries, _ := files.ReadDir("static") // Embedded files can always be read.
	for _, e := range entries {
		data, _ := files.ReadFile("static/" + e.Name())
		a.content[e.Name()] = string(data)
	}
	// A page loads all scripts at once, so that it cannot get them from gateways of different versions.
	for _, name := range []string{"htmx.min.js", "uplot.js", "forms.js", "console.js", "charts.js"} {
		a.content["scripts.js"] += a.content[name] + ";\n"
	}
	sum := sha256.Sum256(fmt.Append(nil, a.content)) // A map is printed in the order of its keys.
	a.version = hex.EncodeToString(sum[:6])
	return a
}

func (a *assets) url(name string) string { return "static/" + name + "?v=" + a.version }

func (a *assets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, assetPath)
	content, ok := a.content[name]
	if !ok {
		http.NotFound(w, r)
		return
	}
	switch version := r.URL.Query().Get("v"); {
	case version == a.version:
		w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	case version != "" && strings.HasSuffix(name, ".js"): // The script would not fit the page. A proxy may choose another gateway next.
		redirect(w, r, with(r.URL), http.StatusTemporaryRedirect)
		return
	}
	http.ServeContent(w, r, name, time.Time{}, strings.NewReader(content))
}
