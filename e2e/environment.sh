# Hides the developer's settings for sqsgate, YDB, AWS and OpenTelemetry, as internal/testing/testenv does for Go tests.
# The scripts that run other test suites source this file with bash.
for name in $(compgen -e); do
	case $name in
	SQSGATE_BIN | SQSGATE_HISTORIES | SQSGATE_E2E_* | SQSGATE_TEST_*) ;; # These control the tests.
	SQSGATE_* | YDB_* | AWS_* | OTEL_*) unset "$name" ;;
	esac
done

export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null AWS_EC2_METADATA_DISABLED=true
