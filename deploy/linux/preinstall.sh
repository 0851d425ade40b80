#!/bin/sh
# Creates the service account before the configuration file, which belongs to its group, is unpacked.
set -e
getent group sqsgate >/dev/null || groupadd --system sqsgate
getent passwd sqsgate >/dev/null ||
	useradd --system --gid sqsgate --home-dir /var/lib/sqsgate --no-create-home --shell /usr/sbin/nologin sqsgate
