//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"github.com/ydb-platform/ydb-go-sdk/v3/credentials"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// TestTokenExpiresUnderLoad sends, receives and deletes across several token lifetimes. topicd ends
// a write session that uses an expired token, so the sessions survive only if they get the new ones.
func TestTokenExpiresUnderLoad(t *testing.T) {
	t.Parallel()
	const lifetime = 4 * time.Second
	for _, name := range []string{"password", "oauth2"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := testserver.Start(t, topicd.Options{DataDir: t.TempDir(), User: "root", Password: "hush", TokenLifetime: lifetime})
			address := server.Listen()
			flags := []string{"--ydb-user", "root", "--ydb-password", "hush"}
			if name == "oauth2" {
				flags = []string{"--ydb-oauth2-key-file", serveTokenExchange(t, address, lifetime)}
			}
			d := &Deployment{t: t}
			t.Cleanup(d.Kill)
			d.set(&d.gateway, launch(t, "gateway", &d.gatewayLog, append([]string{
				"serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
				"--ydb", "grpc://" + address + "/?database=/local", "--ydb-balancer", "single",
			}, flags...)...))
			q := d.Actions(t, jsonProtocol).Create(t, "q")
			round := func(n int) {
				want := strconv.Itoa(n)
				q.Send(want)
				messages := q.ReceiveAll(1)
				if got := bodies(messages); !slices.Equal(got, []string{want}) {
					t.Fatalf("received %q, want %s", got, want)
				}
				q.Delete(messages...)
			}
			// A gateway adds producers as it sends, so only a repeated init request is a reconnect.
			var opened sync.Map
			defer server.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				read, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
				write, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
				if read.GetInitRequest() != nil || write.GetInitRequest() != nil {
					if _, again := opened.LoadOrStore(fmt.Sprint(p.Message), true); again {
						t.Errorf("a session was opened again: %v", p.Message)
					}
				}
				return topicd.Fault{}
			})()
			for n, end := 0, time.Now().Add(2*lifetime+time.Second); time.Now().Before(end); n++ {
				round(n)
			}
			_, log, _ := strings.Cut(d.GatewayLog(), "\n") // the first line is the command
			if strings.Contains(log, "Access denied") || strings.Contains(log, "hush") {
				t.Errorf("gateway log:\n%s", log)
			}
		})
	}
}

// serveTokenExchange serves an OAuth 2.0 token exchange that issues topicd's tokens, and returns a key file
// for it.
func serveTokenExchange(t *testing.T, topicdAddress string, lifetime time.Duration) string {
	t.Helper()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, err := credentials.NewStaticCredentials("root", r.FormValue("subject_token"), topicdAddress,
			credentials.WithGrpcDialOptions(grpc.WithTransportCredentials(insecure.NewCredentials()))).Token(r.Context())
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		// topicd rounds the expiry down to a whole second.
		_, _ = fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":%d}`, token, lifetime/time.Second-1)
	}))
	t.Cleanup(service.Close)
	path := filepath.Join(t.TempDir(), "oauth2.json")
	key := fmt.Sprintf(`{"token-endpoint":%q,"subject-credentials":{"type":"FIXED","token":"hush","token-type":"password"}}`, service.URL)
	if err := os.WriteFile(path, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
