#!/bin/sh
# Restarts a running service after an upgrade. A first installation starts nothing.
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	systemctl try-restart sqsgate.service || true
fi
