// Command globals prints the process-wide state that a library could change when it is imported. It always imports the
// YDB SDK, and with the build tag "library" also package topicclient.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"runtime/debug"

	_ "github.com/ydb-platform/ydb-go-sdk/v3"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/resolver"
)

func main() {
	flag.VisitAll(func(f *flag.Flag) { fmt.Println("flag:", f.Name) })
	fmt.Printf("gRPC codecs: %T %T\n", encoding.GetCodec("proto"), encoding.GetCodecV2("proto"))
	fmt.Printf("gRPC compressors: %T %T\n", encoding.GetCompressor("gzip"), encoding.GetCompressor("zstd"))
	fmt.Println("gRPC scheme:", resolver.GetDefaultScheme())
	fmt.Printf("HTTP transport: %T\n", http.DefaultTransport)
	fmt.Printf("log: %d %t\n", log.Flags(), log.Writer() == os.Stderr)
	fmt.Println("runtime:", runtime.GOMAXPROCS(0), debug.SetMemoryLimit(-1), debug.SetGCPercent(100))

	for _, path := range []string{"/", "/debug/vars", "/debug/pprof/", "/metrics"} {
		_, pattern := http.DefaultServeMux.Handler(&http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}})
		fmt.Printf("handler of %s: %q\n", path, pattern)
	}
}
