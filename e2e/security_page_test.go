//go:build e2e

package e2e

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/internal/testing/testcheck"
)

// The first example of docs/security.md protects every port, and leaves the operator a working console.
func TestManualProtectsEveryPort(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("the example needs openssl")
	}

	blocks := codeBlocks(t, "../docs/security.md")
	selfSigned := blocks[slices.IndexFunc(blocks, func(b pageBlock) bool { return strings.HasPrefix(b.text, "openssl req") })]
	certificate, _, _ := strings.Cut(selfSigned.text, "sqsgate serve")
	preparation, flags, _ := strings.Cut(blocks[0].text, "sqsgate serve")

	u := newTerminal(t, "false") // The commands need no AWS CLI.
	if out, err := exec.CommandContext(t.Context(), "bash", "-c", u.prelude+certificate+preparation).CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	u.serve("sqsgate serve " + strings.TrimSpace(flags))

	u.run(`export $(cat shop.env)
sqs() { curl -sS --cacert tls.crt -o /dev/null -w '%{http_code}\n' https://127.0.0.1:9324/ "$@"; }
signed() { sqs --aws-sigv4 aws:amz:us-east-1:sqs --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" "$@"; }
signed -d 'Action=CreateQueue&QueueName=orders'                 # prints: 200
signed -d 'Action=SendMessage&QueueUrl=orders&MessageBody=card4111' # prints: 200
sqs -d 'Action=ReceiveMessage&QueueUrl=orders'                  # prints: 403
curl -sS -o /dev/null -w '%{http_code}\n' http://127.0.0.1:9325/api/queues # prints: 401
sqsgate peek orders --token-file admin-token | grep -o card4111 # prints: card4111
`)

	if _, err := ydb.Open(t.Context(), "grpc://"+u.server.addr.Topic+"/local"); err == nil || !strings.Contains(err.Error(), "--topicd-user") {
		t.Errorf("the YDB SDK returns %v, want a rejection that names --topicd-user", err)
	}

	token := succeed(os.ReadFile(filepath.Join(u.dir, "admin-token")))(t)
	console := "http://" + u.server.addr.Admin + "/ui/"
	browser := http.Client{Jar: succeed(cookiejar.New(nil))(t), Transport: &http.Transport{DisableKeepAlives: true}}
	showsMessage := func() bool {
		response, err := browser.Get(console + "queues/orders/messages")
		testcheck.Must(t, err)
		defer func() { testcheck.Must(t, response.Body.Close()) }()
		return strings.Contains(string(succeed(io.ReadAll(response.Body))(t)), "card4111")
	}

	wantEqual(t, "the console shows the message without the token", showsMessage(), false)
	signedIn, err := browser.PostForm(console+"sign-in", url.Values{"token": {string(token)}})
	testcheck.Must(t, err)
	testcheck.Must(t, signedIn.Body.Close())
	wantEqual(t, "the console shows the message with the token", showsMessage(), true)
}
