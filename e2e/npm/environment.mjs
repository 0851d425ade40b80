// Hides the developer's settings from the SDKs and from the server, as internal/testing/testenv does for Go tests.
// Proxy variables are removed too, because grpc-js uses a proxy even for a loopback address.
const hidden = /^(SQSGATE|YDB|AWS|OTEL)_|_proxy$/i;

for (const name of Object.keys(process.env)) {
  if (hidden.test(name) && name !== "SQSGATE_BIN") delete process.env[name];
}

process.env.AWS_CONFIG_FILE = "/dev/null";
process.env.AWS_SHARED_CREDENTIALS_FILE = "/dev/null";
process.env.AWS_EC2_METADATA_DISABLED = "true";
