package main

import (
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"sqsgate/internal/testcheck"
)

// startWithKeys starts a server in memory that requires the access key SHOP.
func startWithKeys(t *testing.T, flags ...string) *gatewayProcess {
	t.Helper()
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	writeFile(t, keys, "keys: [{access_key_id: SHOP, secret: hush}]\n...\n")
	return startProcess(t, append(flags, "--in-memory", "--auth-mode=sigv4", "--auth-keys-file", keys)...)
}

func TestLockedPortsNameTheirSettingsToCommands(t *testing.T) {
	t.Parallel()
	p := startWithKeys(t)
	wantResponse(t, p.sqsServer, signedForm(t, "SHOP", "sqs", "us-east-1", "Action=CreateQueue&QueueName=q"), "200")
	wantResponse(t, p.sqsServer, signedForm(t, "SHOP", "sqs", "us-east-1", "Action=SendMessage&QueueUrl=q&MessageBody=paid"), "200")

	for _, args := range [][]string{{"queues"}, {"peek", "q"}, {"gateways"}, {"backup", filepath.Join(t.TempDir(), "backup")}} {
		status, output := command(t, append(args, "--admin", p.addresses().Admin)...)
		if status == exitOK || !strings.Contains(output, "--admin-token-file") {
			t.Errorf("%s exits with %d and prints %q, want a failure that names --admin-token-file", args[0], status, output)
		}
	}

	wantResponse(t, p.sqsServer, signedForm(t, "SHOP", "sqs", "us-east-1", "Action=ReceiveMessage&QueueUrl=q&WaitTimeSeconds=20"), "200 paid")
}

func TestAnonymousTopicClientsOpenNoOtherPort(t *testing.T) {
	t.Parallel()
	p := startWithKeys(t, "--topicd-anonymous")
	testcheck.Must(t, createTopicAt(t, p.addresses().Topic, insecure.NewCredentials(), "/local/q"))
	wantResponse(t, p.adminServer, adminRequest("GET /api/queues"), "403 --admin-token-file")
	wantResponse(t, p.sqsServer, formRequest(listQueues), "403 MissingAuthenticationToken")
}
