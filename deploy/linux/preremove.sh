#!/bin/sh
# Stops the service on removal ("remove" from dpkg, 0 from rpm), but not on an upgrade.
# The messages in /var/lib/sqsgate and the account that owns them are always kept.
case "$1" in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl disable --now sqsgate.service || true
	fi
	;;
esac
